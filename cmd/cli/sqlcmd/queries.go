package sqlcmd

import (
	"embed"

	"hone/internal/sqlfile"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)
