// Package spreadsheet keeps the text of CSV files from being run as a formula.
package spreadsheet
