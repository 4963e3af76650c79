import type { ComponentChildren } from 'preact'
import { Icon } from './icons.js'

export function TopBar({ children }: { readonly children?: ComponentChildren }) {
  return (
    <header class="top-bar">
      <a class="brand" href="#/">
        <Icon name="lock" />
        <span>Lockkeeper</span>
      </a>
      {children}
    </header>
  )
}
