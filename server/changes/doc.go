// Package changes lists the changes of each campaign's policy, space and target, for the SQL view changes. That view
// adds the changes of the generator, which only the samples show.
//
// The rows are derived from amendments and rounds, so nothing is stored for them, and earlier campaigns have them too.
package changes
