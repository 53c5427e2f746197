// Time series charts.
import { html } from './ui.js'
import { t, number } from './i18n.js'

const minute = 60_000

// Chart plots points {at, value}. The y-axis runs from zero to a round number.
export function Chart({ title, points, unit = '' }) {
  const top = roundUp(Math.max(...points.map(p => p.value), 0))
  const last = points.at(-1), first = points[0]
  const span = last ? Math.max(last.at - first.at, 1) : 1
  const line = points.map(p => `${((p.at - first.at) / span * 300).toFixed(1)},${(80 - p.value / top * 78).toFixed(1)}`).join(' ')
  const value = last ? `${number(last.value)}${unit}` : '–'
  return html`<figure><figcaption>${title}<b>${value}</b></figcaption>
    ${points.length > 1 && html`<small class="top">${number(top)}${unit}</small>`}
    <svg viewBox="0 0 300 80" preserveAspectRatio="none" role="img" aria-label="${title}: ${value}">
      ${points.length > 1 && html`<polygon points="0,80 ${line} 300,80" /><polyline points=${line} />`}</svg>
    ${points.length > 1 ? html`<div class="axis"><span>${span >= minute ? t('{n} minutes ago', { n: Math.round(span / minute) }) : t('{n} seconds ago', { n: Math.round(span / 1000) })}</span>
      <span>${t('now')}</span></div>` : html`<p class="muted">${t('Collecting data…')}</p>`}</figure>`
}

// roundUp rounds n up to a convenient axis maximum, such as 8, 15 or 200.
function roundUp(n) {
  const power = 10 ** Math.floor(Math.log10(Math.max(n, 1)))
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find(f => f * power >= n) * power
}
