// Package description is the one way from a sample to what the gate likeness, the tilt and the report know about it:
// the views of its image (package neighbours), and a summary of its labels (package annotation).
//
// # What it owns
//
// A [Set] lists samples by digest, and reads one only on demand. A [Describer] describes sets, and caches the results
// by digest, within a bound on memory. The gate likeness fills that cache from the image that it has decoded anyway,
// so the tilt usually neither reads nor decodes a sample. On a miss, as after a failover, an eviction or a gate
// machine's verdict, the describer reads the sample and gets the same result. A report takes the server's cached
// views ([Describer.RemoteViews]), and describes only the other samples.
//
// A [Reference] holds the real images that samples are compared with, and an [Inspector] does that for the tilt:
// as whole images, or by their labelled objects (package objects). For a campaign that follows a dataset, a [Pool]
// takes the recent versions, without their blank and repeated frames. [Inspector.Measure] gives the measures of a
// version's new images, for the alert on changed photographs.
//
// A Pool decodes each photograph once: it describes it in the framing of the space's last comparison, which rarely
// changes. An [Archive] passes the descriptions of samples and of labelled objects to a server's next process.
//
// # Failures
//
// A read error fails the call, and is not cached. A sample without a readable image is no error: it has no views.
//
// # Rules guarded here
//
// C35: [Describer.Forget] drops everything that was derived from samples. The gate drops a Reference with its dataset.
// [Archive.Advance] removes the archive.
package description
