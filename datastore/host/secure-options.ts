import { constants } from 'node:crypto';

/**
 * Node's `secureOptions`, with which each connection has exactly one handshake that shows certificates.
 *
 * A renegotiation could bring a forged certificate, and Node would leave the socket `authorized`. A resumed
 * session is not verified again, and lacks the intermediate CAs, which may have been revoked. Node resumes
 * sessions only with tickets.
 */
export const secureOptions = (verifiesClients: boolean): number =>
  constants.SSL_OP_NO_RENEGOTIATION | (verifiesClients ? constants.SSL_OP_NO_TICKET : 0);
