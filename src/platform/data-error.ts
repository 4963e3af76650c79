/** A node can't run on its data directory, for a reason that an operator can repair. The message says how. */
export abstract class DataError extends Error {}
