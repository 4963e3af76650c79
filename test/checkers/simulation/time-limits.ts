/** How long the cluster may take for each thing that is demanded of it, in ms of simulated time. */

/** After the end of all faults. */
export const LEADER_WITHIN_MS = 10_000
/** For changes in progress: they are completed or given up. */
export const OPERATORS_DONE_WITHIN_MS = 30_000
export const REPAIRED_WITHIN_MS = 20_000
export const TIDIED_UP_WITHIN_MS = 20_000
/** Connections are restored, and the consequences of the faults end. */
export const SETTLING_MS = 3_000
export const CLIENTS_DONE_WITHIN_MS = 180_000
export const VISIT_WITHIN_MS = 10_000
export const TIDY_WITHIN_MS = 5_000
export const CLOSED_WITHIN_MS = 5_000
/** A wild network may deliver a late renewal. How late a session expires after its last one is checked when it ends. */
export const EXPIRED_WITHIN_MS = 30_000
/** How often everything on every node is checked. */
export const INVARIANTS_EVERY_MS = 500
