/** A problem with the data directory that an operator can repair. The message says how. */
export abstract class DataError extends Error {}
