// Package tableinput connects commands to the table reader: it defines the flags that control how a user's table is
// read, opens the table, and posts its rows to a server. It needs DuckDB, which is why it is not part of cmdutil.
package tableinput
