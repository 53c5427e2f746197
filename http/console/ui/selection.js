// A table with selectable rows, for bulk actions.
import { html, Component, Table } from './ui.js'
import { ActionButton } from './form.js'
import { t, number } from './i18n.js'

// Selection takes the props of Table, plus rowLabel(row), a human-readable name, and actions(selected,
// clear, filter), which renders the buttons. The selection persists across pages of the list.
// With all, {count, filter, load()}, it can select the rows of all pages. actions then gets that filter.
export class Selection extends Component {
  state = { selected: new Map() }
  select = (rows, on) => {
    const selected = new Map(this.state.selected)
    for (const row of rows) on ? selected.set(this.props.name(row), row) : selected.delete(this.props.name(row))
    this.setState({ selected, filter: null })
  }
  clear = () => this.setState({ selected: new Map() })
  selectAll = async () => {
    const { name, all: { filter, load } } = this.props
    this.setState({ filter, selected: new Map((await load()).map(row => [name(row), row])) })
  }
  render({ columns, rows, name, rowLabel, actions, label, order, all }, { selected, filter }) {
    const offerAll = all?.count > rows.length && JSON.stringify(filter) !== JSON.stringify(all.filter)
    const box = { head: html`<input type="checkbox" aria-label=${t('Select all on this page')} checked=${rows.every(r => selected.has(name(r)))} onChange=${e => this.select(rows, e.target.checked)} />`,
      narrow: true, cell: r => html`<input type="checkbox" aria-label=${t('Select {what}', { what: rowLabel(r) })} checked=${selected.has(name(r))} onChange=${e => this.select([r], e.target.checked)} />` }
    return html`<${Table} label=${label} rows=${rows} name=${name} order=${order} columns=${[box, ...columns]} />
      ${selected.size > 0 && html`<div class="selected" role="group" aria-label=${t('Selection')}><span role="status">${t('{n} selected', { n: number(selected.size) })}</span>
        ${offerAll && html`<${ActionButton} class="plain" run=${this.selectAll}>${t('Select all {n}', { n: number(all.count) })}<//>`}
        ${actions([...selected.values()], this.clear, filter)}<button class="plain" onClick=${this.clear}>${t('Clear selection')}</button></div>`}`
  }
}
