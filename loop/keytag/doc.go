// Package keytag reads the struct tags that declare the keys of a policy, campaign, fleet or project. Package spec
// derives a key's parser and its JSON Schema from them:
//
//	Cap float64 `json:"cap" minimum:"0" maximum:"1" default:"0.15" doc:"The maximum share of one slice."`
//
// A field is a key if it has the tag doc or key. The fields of an embedded struct count too, unless they are shadowed.
//
// # Tags
//
//	doc        the description, in the schema and in the tables of docs/
//	key        the key's name, if it is not that of the tag json
//	after      the key that precedes it, if not that of the previous field, whose order the stored encoding fixes
//	required   "true" if a document must have the key
//	default    the value of an omitted key
//	minimum    the inclusive bounds of a number, which a policy's Validate checks, or the reader "bounded"
//	maximum
//	positive   makes the parser reject a number that is not above 0, with the tag's value as the remedy
//	limit      the largest integer, or the most entries of a list, that the parser accepts
//	example    the value that the parser suggests for generator settings, or a project's key, of the wrong type
//	read       a special reader: "bounded", "name", "predicates" for a slice of any length, or "custom" for a key
//	           that the document's own code reads
//
// These tags only add to the schema. The type's Validate method enforces what they say.
//
//	ref        the name of an entry of the schema's $defs, which replaces the field's type
//	schema     further keywords in YAML's flow style, such as "enum: [auto, propose]"; they override the derived ones
//	items      the same for the entries of a list
//
// A project's keys take their names from the tag json, and their parser reads only the tag example.
//
// The HTTP API's framework also reads doc, required, default, minimum and maximum. So a type that the API uses does not
// declare keys: package spec has a struct of its own for it.
//
// A malformed tag is a programming error, and causes a panic.
package keytag
