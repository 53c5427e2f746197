// Line endings. CodeMirror has only lines, so the editor and the diff must keep track of what ends them.
import { t } from './i18n.js'

const names = { '\n': 'LF', '\r\n': 'CRLF', '\r': 'CR' }

// endingsOf returns the ending of each line but the last.
export const endingsOf = text => text.match(/\r\n?|\n/g) ?? []

export const hasMixedEndings = text => new Set(endingsOf(text)).size > 1

// endingsName returns undefined for a text of one line.
export const endingsName = text => hasMixedEndings(text) ? t('mixed') : names[endingsOf(text)[0]]

export const withVisibleEndings = text => text.replace(/\r\n?/g, ending => ` ‹${names[ending]}›\n`)
