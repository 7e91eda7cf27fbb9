// Package spreadsheet keeps the text of CSV files from being run as a formula. Hone writes each cell with [Escape], and
// reads it with [Unescape]. Only the tables that Hone exchanges with a generator are not escaped.
package spreadsheet
