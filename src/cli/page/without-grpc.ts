/**
 * Replaces `@grpc/grpc-js` in the bundle of the page (`npm run build:page`). The page uses the messages of the
 * contract, and not the gRPC client that is generated next to them.
 */
export function makeGenericClientConstructor(): undefined {}
