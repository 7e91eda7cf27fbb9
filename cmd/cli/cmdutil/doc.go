// Package cmdutil has the code that hone's commands share: the API client, argument parsing, output formats, progress
// bars and exit codes. It also has the list subcommand of spaces and policies, and the provenance that
// is shown for campaigns and datasets.
package cmdutil
