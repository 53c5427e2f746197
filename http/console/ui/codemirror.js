// The CodeMirror setup. editor.js loads it on first use. Views live in shadow roots, where CodeMirror
// uses constructed style sheets; the Content-Security-Policy would block its <style> element.
import * as cm from './vendor/codemirror.js'
import { t } from './i18n.js'
import { endingsOf } from './line-endings.js'
import { indexOfMatch } from './content-search.js'

const { EditorState, EditorView, tags } = cm

const languages = {
  __proto__: null,
  json: cm.json, xml: cm.xml, html: cm.xml, yaml: cm.yaml,
  properties: () => cm.StreamLanguage.define(cm.properties), toml: () => cm.StreamLanguage.define(cm.toml),
}
const language = format => languages[format]?.() ?? []

const highlighting = cm.HighlightStyle.define([
  { tag: [tags.comment, tags.meta], color: 'var(--muted)' },
  { tag: [tags.propertyName, tags.definition(tags.variableName), tags.tagName, tags.attributeName, tags.heading], color: 'var(--accent)' },
  { tag: [tags.string, tags.attributeValue], color: 'var(--ok)' },
  { tag: [tags.number, tags.bool, tags.null, tags.atom, tags.labelName], color: 'var(--warn)' },
])

const tint = color => ({ background: `color-mix(in srgb, var(${color}) 22%, transparent)` })
const theme = EditorView.theme({
  '&': { color: 'var(--text)', background: 'var(--card)', maxHeight: 'var(--editor-height, none)' },
  '.cm-scroller': { font: '13px/20px var(--monospace)' },
  '.cm-content, .cm-gutter': { minHeight: 'var(--editor-min-height, 0)' },
  '.cm-cursor': { borderColor: 'var(--text)' },
  '.cm-gutters, .cm-panels, .cm-foldPlaceholder, .cm-tooltip, .cm-collapsedLines': { background: 'var(--bg)', color: 'var(--muted)', borderColor: 'var(--line)' },
  '.cm-collapsedLines:before, .cm-collapsedLines:after': { content: 'none' }, // few fonts have their glyphs
  '.cm-activeLineGutter': { background: 'var(--line)', color: 'var(--text)' },
  '.cm-selectionBackground, &.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground': tint('--accent'),
  '.cm-searchMatch': tint('--warn'),
  '.cm-searchMatch-selected': { background: 'var(--warn-bg)', outline: '2px solid var(--warn)' },
  '.cm-lint-marker-error': { content: 'normal', background: 'var(--bad)', borderRadius: '50%' }, // the defaults are data: URLs, which the policy blocks
  '.cm-lintRange-error': { backgroundImage: 'none', borderBottom: '2px dotted var(--bad)' },
  '.cm-button, .cm-textfield': { font: 'inherit', background: 'var(--card)', color: 'var(--text)', border: '1px solid var(--muted)', borderRadius: 'var(--radius)' },
  '.cm-panel.cm-search label': { fontSize: 'inherit' },
  '.cm-panel.cm-search [name=close]': { color: 'var(--text)' },
  '&.cm-merge-a .cm-changedLine, .cm-deletedChunk': { background: 'var(--bad-bg)' },
  '&.cm-merge-b .cm-changedLine': { background: 'var(--ok-bg)' },
})

const phrases = {
  Find: t('Find'), Replace: t('Replace'), next: t('next'), previous: t('previous'), all: t('all'), 'match case': t('match case'), regexp: t('regexp'),
  'by word': t('by word'), replace: t('replace'), 'replace all': t('replace all'), close: t('Close'), '$ unchanged lines': t('$ unchanged lines'),
}

const common = label => [
  theme, cm.lineNumbers(), cm.highlightSpecialChars(), cm.drawSelection(), cm.syntaxHighlighting(highlighting),
  EditorState.phrases.of(phrases), EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
]

// editedEndings returns the line endings after an update. Lines keep theirs, and new lines end as the first line does.
function editedEndings(old, { changes, startState: { doc: before } }) {
  const parts = []
  let kept = 0
  changes.iterChanges((from, to, _from, _to, inserted) => {
    parts.push(old.slice(kept, before.lineAt(from).number - 1), Array(inserted.lines - 1).fill(old[0] ?? '\n'))
    kept = before.lineAt(to).number - 1
  })
  return [...parts, old.slice(kept)].flat()
}

// createEditor returns an editor. Its update method takes the props of Editor.
export function createEditor(root, { label }) {
  const mode = new cm.Compartment(), undo = new cm.Compartment()
  let props = {}, text = '', updating = false
  let endings = [] // The text cannot tell them: there, a CR and the LF of an empty line read as one.
  const edited = update => {
    endings = editedEndings(endings, update)
    text = update.state.doc.toJSON().map((line, i) => line + (endings[i] ?? '')).join('')
    props.change(text)
  }
  const view = new EditorView({ root, parent: root, extensions: [
    common(label), mode.of([]), undo.of(cm.history()), cm.foldGutter(), cm.lintGutter(), cm.highlightActiveLineGutter(), cm.indentOnInput(), cm.bracketMatching(), cm.search({ top: true }),
    cm.keymap.of([...cm.defaultKeymap, ...cm.searchKeymap, ...cm.historyKeymap, { key: 'Mod-z', run: () => props.undo?.() }, ...cm.foldKeymap, cm.indentWithTab]),
    EditorView.updateListener.of(update => update.docChanged && !updating && edited(update)),
  ] })
  const lineAt = number => view.state.doc.line(Math.min(number, view.state.doc.lines))
  return {
    update(next) {
      const before = props
      props = next
      if (next.value !== text) {
        text = next.value
        endings = endingsOf(text)
        updating = true
        // The edits of the previous text do not apply to this one, so the undo history starts anew.
        view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text }, effects: undo.reconfigure([]) })
        view.dispatch({ effects: undo.reconfigure(cm.history()) })
        updating = false
      }
      if (next.format !== before.format || next.readOnly !== before.readOnly) {
        view.dispatch({ effects: mode.reconfigure([language(next.format), EditorState.readOnly.of(next.readOnly)]) })
      }
      if (next.error !== before.error) {
        const line = next.error?.line && lineAt(next.error.line)
        view.dispatch(cm.setDiagnostics(view.state, line ? [{ from: line.from, to: line.to, severity: 'error', message: next.error.message }] : []))
      }
    },
    // replace changes the whole text as an edit, which the user can undo.
    replace(insert) {
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert }, userEvent: 'input.replace' })
      view.focus()
    },
    goTo(number) {
      const { from, to } = lineAt(number)
      view.dispatch({ selection: { anchor: from, head: to }, effects: EditorView.scrollIntoView(from, { y: 'center' }) })
      view.focus()
    },
    // mark selects the first match of a search. The search panel adopts the selection, and marks the others.
    mark(searched) {
      const from = indexOfMatch(view.state.doc.toString(), searched)
      if (from < 0) return
      view.dispatch({ selection: { anchor: from, head: from + searched.length } })
      cm.openSearchPanel(view)
      view.dispatch({ effects: EditorView.scrollIntoView(view.state.selection.main, { y: 'center' }) })
    },
    search: () => cm.openSearchPanel(view),
    destroy: () => view.destroy(),
  }
}

const diffConfig = { scanLimit: 10_000, timeout: 200 } // beyond these, a diff is coarser

const narrow = matchMedia('(max-width: 600px)') // as in style.css

// createDiff returns a diff, side by side or, on a phone, unified. Its update method takes the props of Diff.
export function createDiff(root) {
  let view, shown = {}
  function draw() {
    const { before, after, format, labels } = shown, config = { collapseUnchanged: { margin: 3 }, diffConfig }
    const side = (doc, label, more = []) => ({ doc, extensions: [common(label), language(format), EditorState.readOnly.of(true), EditorView.lineWrapping, more] })
    view?.destroy()
    view = narrow.matches
      ? new EditorView({ root, parent: root, ...side(after, labels[1], cm.unifiedMergeView({ ...config, original: before, mergeControls: false })) })
      : new cm.MergeView({ root, parent: root, a: side(before, labels[0]), b: side(after, labels[1]), ...config })
  }
  narrow.addEventListener('change', draw)
  return {
    update(props) {
      if (props.before === shown.before && props.after === shown.after) return
      shown = props
      draw()
    },
    destroy() {
      narrow.removeEventListener('change', draw)
      view?.destroy()
    },
  }
}

// countLines returns how many lines a change adds and removes.
export function countLines(before, after) {
  const [a, b] = [before, after].map(text => cm.Text.of(text.split(/\r\n?|\n/)))
  const lines = (doc, from, to, end) => doc.length && to > from ? doc.lineAt(end).number - doc.lineAt(from).number + 1 : 0
  return cm.Chunk.build(a, b, diffConfig).reduce(({ added, removed }, c) => (
    { added: added + lines(b, c.fromB, c.toB, Math.min(c.endB, b.length)), removed: removed + lines(a, c.fromA, c.toA, Math.min(c.endA, a.length)) }), { added: 0, removed: 0 })
}
