package state

import "hone/tests/long"

func init() {
	long.Tests(
		"AnAuthorDisplacesOnlyItsOwnAuditRowsC33", "ChangedBytes", "MetersAgainstTwin", "Plants", "RestoreRefuses",
		"Yard",
	)
}
