// Package spacecmd implements the commands that define what is generated: `hone space`, `generator`, `gate`, `schema`
// and `init`.
package spacecmd
