/// <reference lib="dom" />
import type { Page } from 'playwright-core'

/** The elements that reach beyond the window, or beyond their panel or cell. A panel would cut them off without a scroll bar. */
export function overflowing(page: Page): Promise<string[]> {
  return page.evaluate(async () => {
    // Charts and drawings adapt to a new width within a few frames.
    for (let frame = 0; frame < 6; frame++) await new Promise(requestAnimationFrame)
    const wide = Array.from(document.querySelectorAll('html, dialog, .panel, .chain, .facts, figure, td'))
    return wide
      .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth + 1)
      .map(({ tagName, className, textContent }) => `${tagName}.${className} ${textContent!.slice(0, 40)}`)
  })
}

/** The words in tables that are broken across lines. A line may end after punctuation, such as a slash or a hyphen. */
export function brokenWords(page: Page): Promise<string[]> {
  return page.evaluate(() =>
    Array.from(document.querySelectorAll('td, td *'))
      .flatMap(({ childNodes }) => Array.from(childNodes).filter((node) => node instanceof Text))
      .flatMap((node) =>
        Array.from(node.data.matchAll(/[\p{L}\d]+/gu)).flatMap(({ 0: word, index }) => {
          const range = new Range()
          range.setStart(node, index)
          range.setEnd(node, index + word.length)
          return new Set(Array.from(range.getClientRects(), ({ top }) => top)).size > 1 ? [word] : []
        }),
      ),
  )
}

/** The texts whose contrast to their background is below 4.5, which WCAG asks for at level AA. */
export function hardToRead(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true })!
    const luminance = (colors: readonly string[]): number => {
      for (const color of colors) {
        canvas.fillStyle = color
        canvas.fillRect(0, 0, 1, 1)
      }
      const [red, green, blue] = Array.from(canvas.getImageData(0, 0, 1, 1).data, (byte) =>
        byte <= 10 ? byte / 255 / 12.92 : ((byte / 255 + 0.055) / 1.055) ** 2.4,
      )
      return 0.2126 * red! + 0.7152 * green! + 0.0722 * blue!
    }
    const backgrounds = (element: Element | null): string[] =>
      element === null
        ? []
        : [...backgrounds(element.parentElement), getComputedStyle(element).backgroundColor]
    return Array.from(document.querySelectorAll('body :not(noscript, :disabled)')).flatMap((element) => {
      if (!Array.from(element.childNodes).some((node) => node instanceof Text && node.data.trim() !== ''))
        return []
      const back = luminance(backgrounds(element)) + 0.05
      const text = luminance([getComputedStyle(element).color]) + 0.05
      const contrast = Math.max(back / text, text / back)
      return contrast >= 4.5 ? [] : [`${element.textContent!.slice(0, 40)}: ${contrast.toFixed(2)}`]
    })
  })
}
