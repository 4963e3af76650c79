import type { DefaultTheme } from 'vitepress'

/** People type questions. VitePress copies the source of these functions to the browser, so they use nothing around them. */
export const miniSearch: DefaultTheme.LocalSearchOptions['miniSearch'] = {
  options: {
    // A code such as LOCK_LOST is one word.
    tokenize: (text) => text.split(/[^\p{L}\p{N}_]+/u),
    processTerm: (term) => {
      const word = term.toLowerCase()
      const isFiller =
        /^(|an?|the|i|my|s|is|are|has|do|does|can|how|what|why|mean|of|to|in|on|for|and|it|with|than)$/.test(
          word,
        )
      return isFiller ? null : word.replace(/(?<=\w\w[^s])s$/, '')
    },
  },
  searchOptions: {
    fuzzy: 0.1,
    // As a prefix, "lock" would match the name of every metric.
    prefix: (term) => !'lockkeeper_'.startsWith(term),
    // Most readers use Lockkeeper, and do not change it.
    boostDocument: (id) => (/\/docs\/(use|operate|reference)\//.test(id) ? 1 : 0.3),
  },
}
