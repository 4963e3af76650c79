/**
 * A command of format 0 is an array that begins with its opcode. In a request, session, key, slot and seq
 * follow.
 */
export const OPCODE = {
  openSession: 1,
  keepAlive: 2,
  closeSession: 3,
  acquire: 4,
  release: 5,
  cancel: 6,
  setMemberAddresses: 7,
  forgetMember: 8,
  raiseFeatureLevel: 9,
  registerDisk: 10,
  acquireWithOptions: 11,
  releaseWithOptions: 12,
  update: 13,
  downgrade: 14,
  forceRelease: 15,
  requestRelease: 16,
  suspend: 17,
  resume: 18,
} as const

export function levelOf(opcode: number): number {
  if (opcode < OPCODE.registerDisk) return 0
  return opcode === OPCODE.registerDisk ? 1 : 2
}
