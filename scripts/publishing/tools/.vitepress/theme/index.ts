import type { Mermaid } from 'mermaid'
import { type Theme, useData, withBase } from 'vitepress'
import DefaultTheme from 'vitepress/theme'
import { defineComponent, h, onMounted, ref, watchEffect } from 'vue'
import './code.css'

declare const mermaid: Mermaid

let loading: Promise<unknown> | undefined
let drawings = 0

/** Mermaid is large, so only a page with a diagram loads it. */
async function draw(source: string, isDark: boolean): Promise<string> {
  loading ??= new Promise((onload, onerror) =>
    document.head.append(
      Object.assign(document.createElement('script'), { src: withBase('/mermaid.js'), onload, onerror }),
    ),
  )
  await loading
  mermaid.initialize({ startOnLoad: false, theme: isDark ? 'dark' : 'neutral' })
  return (await mermaid.render(`diagram-${drawings++}`, source)).svg
}

const Diagram = defineComponent(
  (props: { source: string }) => {
    const { isDark } = useData()
    const svg = ref('')
    onMounted(() =>
      watchEffect(async () => {
        svg.value = await draw(props.source, isDark.value)
      }),
    )
    return () =>
      h(
        'div',
        { style: 'overflow-x: auto' },
        h('div', { class: 'diagram', style: 'min-width: 40rem', innerHTML: svg.value }),
      )
  },
  { props: ['source'] },
)

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component('Diagram', Diagram),
} satisfies Theme
