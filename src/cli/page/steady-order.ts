import { useRef } from 'preact/hooks'

/**
 * Freezes the row order while the table has the pointer or the focus, so that a click opens the intended
 * name.
 */
export function useSteadyOrder<Row extends { readonly name: string }>(
  tableClass: string,
  rows: readonly Row[],
): readonly Row[] {
  const places = useRef(new Map<string, number>())
  const placeOf = ({ name }: Row): number => places.current.get(name) ?? places.current.size
  const isInUse = document.querySelector(`.${tableClass} tbody:is(:hover, :focus-within)`) !== null
  const ordered =
    isInUse && !isEditing() ? rows.toSorted((one, other) => placeOf(one) - placeOf(other)) : rows
  places.current = new Map(ordered.map(({ name }, place) => [name, place]))
  return ordered
}

/**
 * True while a filter or sort control has the focus. The rows then reorder at once, wherever the pointer is.
 */
function isEditing(): boolean {
  return document.querySelector('.controls:focus-within') !== null
}
