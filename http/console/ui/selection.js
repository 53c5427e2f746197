// A table whose rows can be chosen, for what is done with several at once.
import { html, Component, Table } from './ui.js'
import { t, number } from './language.js'

// Selection takes what a Table takes, called(row), a name for people, and actions(chosen, clear), the buttons. What was chosen
// stays chosen on the next page of a list.
export class Selection extends Component {
  state = { chosen: new Map() }
  choose = (rows, on) => {
    const chosen = new Map(this.state.chosen)
    for (const row of rows) on ? chosen.set(this.props.name(row), row) : chosen.delete(this.props.name(row))
    this.setState({ chosen })
  }
  clear = () => this.setState({ chosen: new Map() })
  render({ columns, rows, name, called, actions, label }, { chosen }) {
    const box = { head: html`<input type="checkbox" aria-label=${t('Select all on this page')} checked=${rows.every(r => chosen.has(name(r)))} onChange=${e => this.choose(rows, e.target.checked)} />`,
      narrow: true, cell: r => html`<input type="checkbox" aria-label=${t('Select {what}', { what: called(r) })} checked=${chosen.has(name(r))} onChange=${e => this.choose([r], e.target.checked)} />` }
    return html`<${Table} label=${label} rows=${rows} name=${name} columns=${[box, ...columns]} />
      ${chosen.size > 0 && html`<div class="chosen" role="group" aria-label=${t('Selection')}><span role="status">${t('{n} selected', { n: number(chosen.size) })}</span>
        ${actions([...chosen.values()], this.clear)}<button class="plain" onClick=${this.clear}>${t('Clear selection')}</button></div>`}`
  }
}
