// Package spec parses the YAML and JSON documents that users write into the types of package loop, and reports errors
// with line and column. The server and the CLI share it, so they report the same errors.
//
// # What it owns
//
// The structure of the three documents. [ParseSpace], [ParsePolicy] and [ParseCampaign] parse them; [SpaceSchema],
// [PolicySchema] and [CampaignSchema] describe the same structure as JSON Schema 2020-12, for editors and clients;
// [ParseSlice] parses a slice as users type it.
//
//	bytes ─▶ tree with positions ─▶ loop type ─▶ Validate ─┐
//	            │                      │                    │ field path
//	            └── errors ◀───────────┴── line:column ◀────┘
//
// A document that starts with '{' and is valid JSON is parsed as JSON, any other as YAML. Only a subset of YAML is
// supported: mappings, sequences and scalars of the 1.2 core schema. Anchors, aliases, merge keys and tags are
// rejected, which also prevents unbounded expansion ("billion laughs"). Level names may be numbers or booleans (0, 45,
// true), and keep their spelling.
//
// # How a document is read
//
// parse builds a tree of nodes. A document wraps the tree, and an object one of its mappings. Their methods read a
// value into a pointer, and leave it as it is if the key is missing. They do not return errors, but record them with
// reject(node, field path, remedy, problem), where the remedy may be "". nodeByPath maps the field paths of package
// loop to nodes, so that its errors get a position too.
//
// The keys of policies, campaigns and fleets are declared once, in the struct tags that package keytag describes.
// declared.go reads them with those methods, and package keyschema derives their schemas. A project's hone.yaml
// declares its keys likewise. It never reaches a server and may use all of YAML, so package specfile decodes it.
//
// Other functions, such as [SetTarget] and [SetOverride], change a document's text in place, to keep its comments and
// layout. They must handle both of YAML's styles: flow style has brackets, as JSON does, and block style indentation.
//
// # What it is not
//
// It does no semantic validation: the Validate methods of package loop define what a valid space, policy or campaign
// is, and run on everything parsed here. The field path in their errors is mapped back to a position in the document.
//
// # Failures
//
// Every validation failure is an [Errors]: one or more [Error], each with line, column and, through Unwrap, the
// *loop.Error. Structural errors are reported together; if there are none, loop's checks run and report their first
// error. No input causes a panic or a long run: size ([MaxBytes]), depth, tokens and keys per mapping are bounded
// before a tree is built, as is every construct that takes the YAML library quadratic time or memory. [Memory]
// estimates the memory needed to parse a document.
//
// # Rules guarded here
//
// NaN and infinities are rejected (I9 starts here). A campaign's seed depends only on its document, where it is given
// or derived from the name ([DefaultSeed]), so I4 and C5 also hold for a document without a seed.
package spec
