// Line diffs.
import { html } from './ui.js'
import { t } from './i18n.js'

// Diff shows removed and added lines, with three lines of context.
export function Diff({ before, after }) {
  if (before === after) return html`<p>${t('The content is unchanged.')}</p>`
  const lines = compare(before.split('\n'), after.split('\n'))
  const near = lines.map((_, i) => lines.slice(Math.max(0, i - 3), i + 4).some(l => l.sign !== ' '))
  return html`<pre class="diff" tabindex="0">${lines.map((l, i) => near[i]
    ? html`<span class=${{ '+': 'added', '-': 'removed' }[l.sign]}>${l.sign} ${l.text}${'\n'}</span>` : near[i - 1] && html`<span>⋯${'\n'}</span>`)}</pre>`
}

// compare diffs two arrays of lines by their longest common subsequence. It returns every line with a
// sign: '+', '-' or ' '.
export function compare(a, b) {
  let begin = 0, end = 0
  while (begin < Math.min(a.length, b.length) && a[begin] === b[begin]) begin++
  while (end < Math.min(a.length, b.length) - begin && a.at(-1 - end) === b.at(-1 - end)) end++
  const same = list => list.map(text => ({ sign: ' ', text }))
  const from = a.slice(begin, a.length - end), to = b.slice(begin, b.length - end)
  const out = same(a.slice(0, begin))
  // common[i][j] is the length of the longest common subsequence of from[i:] and to[j:]. If the table
  // would be too large, all of these lines are treated as replaced.
  const fits = from.length * to.length < 4_000_000
  const common = fits && Array.from({ length: from.length + 1 }, () => new Uint16Array(to.length + 1))
  for (let i = from.length - 1; fits && i >= 0; i--) {
    for (let j = to.length - 1; j >= 0; j--) common[i][j] = from[i] === to[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1])
  }
  let i = 0, j = 0
  while (i < from.length || j < to.length) {
    if (fits && i < from.length && j < to.length && from[i] === to[j]) {
      out.push({ sign: ' ', text: from[i++] })
      j++
    } else if (i < from.length && (!fits || j === to.length || common[i + 1][j] >= common[i][j + 1])) out.push({ sign: '-', text: from[i++] })
    else out.push({ sign: '+', text: to[j++] })
  }
  return [...out, ...same(end ? a.slice(-end) : [])]
}
