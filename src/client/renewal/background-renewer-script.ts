/**
 * The script of the renewer thread. The package build (scripts/build/package) replaces the URL with the
 * source text, because a bundler would not include the file.
 */
export const RENEWER_SCRIPT: URL | string = new URL('../lifecycle/thread-main.js', import.meta.url)
