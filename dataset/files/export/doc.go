// Package export writes dataset versions in the formats that training jobs read. It runs on the client and uses only
// the public API.
//
// A member is one file of a sample, named by its extension, such as png or boxes.json. A table is a format that has a
// column for each member (parquet). `datasets` is Hugging Face's library of that name.
//
// # What it owns
//
//	DIR/NAME-000000.EXT         complete shards: tar (webdataset), parquet or jsonl
//	DIR/NAME-SET-000000.EXT     the same, with Options.ShardBy: one set per level
//	DIR/images/KEY.EXT, ...     images (coco, yolo), listed by shards in DIR.about
//	DIR/README.md               the dataset card; in DIR.about for table formats
//	DIR.about/croissant.json    machine-readable metadata (Croissant)
//	DIR.about/shards/           links to a table's shards, for Croissant loaders
//	DIR.about/dataset.json      the export's contents and lineage; written last
//	DIR.about/manifest.ndjson   an exact copy of the version's manifest
//	DIR.about/.export.ndjson    the journal of completed shards; removed at the end
//	DIR.about/.export.lock      locked by the running export
//	.*.partial                  a temporary file, renamed when complete
//
// A [Remote] destination gets the same files under the same names, and at most one shard at a time is stored locally.
//
// An [Export] treats the manifest as authoritative for each sample's name, digest and weight, except that a version with
// present weights gets those from the server (weights.go). Other metadata comes from the server's rows,
// and the sample's bytes must match the digest. Each format is a shardWriter registered in
// shards.go. The sample order depends only on a seed, and shard boundaries only on the samples and the size limits, so
// the same version and options give identical files however often the export is interrupted. All shards of a table have
// the same columns: a shard written before a new member appeared is rewritten at the end.
//
// Samples are downloaded and verified by concurrent requests (download.go), and one goroutine writes them in order.
// Shards are hashed and committed in the background (shard_file.go).
//
// A [Folder] is the training data of hone run: plain files that follow a campaign from version to version. Both may
// also have labelled real examples (mixing*.go). A lasting Folder converts and writes each photograph only once
// (kept_images.go). A [Numbering] gives an export the class numbers of a training.
//
// Both warn of truncated images and of identical samples, and still write them (defects.go).
//
// # Failures
//
// After a kill, a lost connection or a full disk, no incomplete file has its final name, and running the same export
// again resumes it. A rerun hashes the existing shards and rewrites the damaged ones. A directory that contains
// anything else, or that another export has locked, causes loop.ErrConflict and is left unchanged. Bytes or rows that
// do not match the manifest abort the export. Server errors are returned as the API client reports them.
//
// # Invariants guarded here
//
// I7 and I8: the export contains exactly the samples that the version's manifest lists, with the listed digests. I2:
// each sample appears once.
package export
