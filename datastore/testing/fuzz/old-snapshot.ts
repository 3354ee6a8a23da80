import { inflateSync } from 'node:zlib';

/** A snapshot that 0.4.0 has made of the first writes of recording.ts: a deflated JSON list of its chunks. */
const RECORDED = [
  'eNqVVs1r1EAU/1fKHBRkJZNkd1P35KF4UQQFvXRqmSTTdth8kcwuLiWwrjehIFakBw8VBVEQuhYVqqeZf0w2k+1OOsk2LXRmmfd77/3e',
  'x7zJNkAjCCFUVqtYTbmKM34ivix+m115wmcbEsxnxd5FrmYCNppwl2jQAeuh/Kw0L+WuOONz/o5/VfDwtqqcya00KEWwTkvFydVuBJv3',
  'dE0tJ7YWiTx3QxK6JDUIJMWx6R8iEOGQIDBAIDUR6CDgBZRE7NnTRxkCg+2dnH9cWTPtmL+uYWU5LVh1tZrKEyck6T4xJCPo+JbX7feI',
  'Z0N/s3cJ3AtiDwd3h2SSGaWbO5T/Y7V07DZ0evVJMvsBwRkxYPXPkezUSjT0F7zp+vi+OOanVLyvjaXLp9otaAqpXyHjoj0jJfs0Y+nE',
  'iC1xIs8PERjSyC9KvkWSIJ6EJGJF6XFCn5M0o3FUSHGSZMZYdkVIGPYxwwgM1J7xC+GISnOjMZR2oihmmNE4yiQeF+KFNM87CGQJ8aQg',
  'JUlAPbyAWR0EGAmTADMiharPqpoXRwzTiKRFj6qEXiKQd9SDCQL5Ti7dMsxGBaM8R0xmlV/wDzKDD5rqI94Mxbn4VVud3q0WZXG0HpHF',
  '7CcBppGlYdqszhgHI7IB+ZH4+WKrlltftvM1BF196qnk+Kvg4WHdhGycyvyb+MEvxLH4Kz7zY8SWaioF63JoV6Xl9a027hVHl2Gaptb0',
  'e14cJthjuykZ7w7JpCF5auKtWsNuHTt1aNV6svgMuYt/MedzUTflF4+Uu5z3epTlG2ZuLveS3FyPuoJQA+qWEm+5N9pwKogb9J7mc/UI',
  'l1em6szls41qKu01r9KaWtvag7EGXPdorENfM/zX6PaWwVkoksFkBzR5omqZ4pM4bZPhLf2yiNN2qhKdwrWfP+SAsWRgGCkcWPYmbEur',
  'tG22GHdX/JiFH9XWKlssJdinEckyNVcreZFcL4i9IUr5VLwV3/lv/qf8vOFTPhVTfi7kd58Ddv4D3TJq+g==',
].join('');

export const oldSnapshot: readonly Uint8Array[] = (
  JSON.parse(inflateSync(Buffer.from(RECORDED, 'base64')).toString()) as string[]
).map((chunk) => new Uint8Array(Buffer.from(chunk, 'latin1')));
