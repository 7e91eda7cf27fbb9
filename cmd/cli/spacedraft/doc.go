// Package spacedraft infers a first space document from a user's table: the factors, their level frequencies, the
// associations between them and the combinations that never occur. After the user has edited the document, a [Review]
// summarises the space that it defines.
//
// # What it owns
//
// Name sanitization: a file's column names and values are arbitrary, but factor and level names are restricted. Every
// choice that is left to the user appears as a comment in the document. Package tablefile reads the table and groups
// its values into levels. [Fleet] likewise drafts a fleet document for capacity planning, starting from the connected
// workers.
//
// # Failures
//
// A returned document is always a valid space or, from [Fleet], a valid fleet.
package spacedraft
