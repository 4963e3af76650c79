/**
 * A cluster refuses a cooldown if it is full, or if the role no longer allows the name. The claim itself then keeps others out until `keep`
 * resolves, and is released without a cooldown, which the cluster always accepts.
 *
 * @param release rejects only if the claim is still held
 */
export async function releaseWithCooldown<Outcome>(
  cooldownMs: number,
  release: (cooldownMs: number) => Promise<Outcome>,
  keep: (refusal: unknown) => Promise<void>,
): Promise<Outcome> {
  try {
    return await release(cooldownMs)
  } catch (refusal) {
    await keep(refusal)
    return await release(0)
  }
}
