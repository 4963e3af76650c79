/**
 * What the thread of the background renewer runs: a file, or JavaScript source. The packaged client has the source
 * here (see scripts/build/package), because a bundler would leave the file behind.
 */
export const RENEWER_SCRIPT: URL | string = new URL('../lifecycle/thread-main.js', import.meta.url)
