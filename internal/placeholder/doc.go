// Package placeholder fills placeholders such as {dir} into shell commands.
//
// A value is never pasted into the command. Each placeholder becomes a reference to a shell variable, so the shell
// passes the value on as text, whatever characters it contains.
package placeholder
