/** A google.protobuf.FileDescriptorSet that `npm run generate` makes of the contract. */
export const DESCRIPTORS = new URL('../../../src/protocol/lockkeeper.binpb', import.meta.url)
