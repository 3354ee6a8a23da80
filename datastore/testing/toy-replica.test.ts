import { replicaPortContract } from '../replication/gossip/replica-port.contract.ts';
import { toys } from './toy-replica.ts';

replicaPortContract('ToyReplica', toys);
