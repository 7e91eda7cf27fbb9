package spec

import "hone/tests/long"

func init() { long.Tests("HostileDocumentsAreBounded", "HostileSpacesAreBounded") }
