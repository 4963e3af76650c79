/** The `FileDescriptorSet` that `npm run generate` builds from lockkeeper.proto. */
export const DESCRIPTORS = new URL('../../../src/protocol/lockkeeper.binpb', import.meta.url)
