/**
 * Releases a claim with a cooldown. If the cluster refuses the cooldown, this keeps holding the claim until
 * `keep` resolves, and then releases it without one.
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
