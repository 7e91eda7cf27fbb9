// Package activity keeps a long command from being silent, and from outlasting Ctrl-C.
//
// Any package may say what it is doing ([Begin]), count the files that it visits ([CountFile]), and say that it waits for
// a user's program ([Hold]). That has no effect unless the command calls [Report] and [Run]. The state belongs to the
// process, as do its terminal and its signals, so that code without a context can take part.
package activity
