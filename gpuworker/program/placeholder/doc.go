// Package placeholder fills placeholders such as {dir} into shell commands.
//
//	{name}         the value
//	{name?TEXT}    TEXT if the value is switched on, and otherwise nothing
//	{KIND=FILE}    nothing; it names a sample's file of a standard kind: see [Command.Files]
//	{text={name}}  nothing; the value is the sample's text, and likewise for class
//	{lines=FILE}   the path of a file with the call's own lines of FILE
//	{edit=FILE}    nothing; a generator gets the edits in that YAML file: see package edit
//	{warm=false}   nothing; a generator's calls start cold: see package warm
//	{{name}}       the text {name}
//
// All other braces are left alone.
//
// A value is never pasted into the command. Each placeholder becomes a reference to a shell variable, so the shell
// passes the value on as text, whatever characters it contains. If the argument is itself a shell command, as that of
// sh -c, the value is quoted for that shell too. In code of any other language, a value that could change the code's
// meaning is an error.
package placeholder
