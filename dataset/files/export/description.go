package export

import (
	"fmt"

	"hone/api"
	"hone/loop"
)

// Description records the contents and lineage of a complete export. It is stored as dataset.json.
type Description struct {
	Head
	Dir         string `json:"-"` // directory of the shards
	MetadataDir string `json:"-"` // directory of the description and the manifest
	Samples     int64  `json:"samples"`
	Bytes       int64  `json:"bytes"` // total size of the shards
	Split       string `json:"split"`
	// Audit is the version's membership-inference audit, if it has one.
	Audit *loop.Audit `json:"audit,omitempty"`
	// Unweighted is set if some samples have no importance weight, and so have 1 in its place.
	Unweighted bool `json:"unweighted,omitempty"`
	// Advisory is the version's advisory at the time of the export. It is not part of the manifest.
	Advisory string          `json:"advisory,omitempty"`
	Space    string          `json:"space"`
	Factors  []api.RowFactor `json:"factors"`
	Labels   []string        `json:"labels,omitempty"`
	// Levels lists the levels of each factor and label, in the space's order.
	Levels  map[string][]string `json:"levels,omitempty"`
	Lineage Lineage             `json:"lineage"`
	Shards  []Shard             `json:"shards"`
}

// Lineage records the origin of the samples. Each sample can be traced further by its round, component and index.
type Lineage struct {
	Campaign  string `json:"campaign"`
	Policy    string `json:"policy,omitempty"`
	Generator string `json:"generator"`
	Seed      Seed   `json:"seed"` // the campaign's seed
	Document  string `json:"document"`
	// Made counts the generated samples by generator version, settings and gate versions. It is empty in the lineage of
	// a mixture's source.
	Made []api.MadeCount `json:"made,omitempty"`
	// GateSetups holds the parameters and references of the gates that Made lists as NAME@VERSION+ID.
	GateSetups []api.GateSetup `json:"gate_setups,omitempty"`
	// Origin is set only for imported samples; the other fields are then empty.
	Origin string `json:"origin,omitempty"`
	// Sources is set only for a mixture, in place of a campaign or an origin.
	Sources []Source `json:"sources,omitempty"`
}

// Source is the part of a mixture that comes from one dataset version. In this file, a mixture is a dataset version
// that was published from several others.
type Source struct {
	Dataset string  `json:"dataset"` // NAME@VERSION
	Samples int64   `json:"samples"`
	Lineage Lineage `json:"lineage"`
}

// Seed is a 64-bit seed reinterpreted as a signed integer, because many JSON readers cannot parse larger integers. In
// Python, `seed % 2**64` gives the value that the generator received.
type Seed int64

// Head identifies an export: the dataset version and the layout options. Exports with equal heads have identical
// shards.
type Head struct {
	LayoutVersion string      `json:"hone"`    // currentLayout
	Dataset       string      `json:"dataset"` // NAME@VERSION
	Manifest      loop.Digest `json:"manifest_sha256"`
	Format        string      `json:"format"`
	Order         string      `json:"order"`
	OrderSeed     int64       `json:"order_seed"`
	ShardSamples  int         `json:"shard_samples"`
	ShardBytes    int64       `json:"shard_bytes"`
	ShardBy       string      `json:"shard_by,omitempty"`
	// Erased counts the rows of the manifest that are left out, because their samples were erased.
	Erased int64 `json:"erased,omitempty"`
	// Withdrawn counts the further rows that are left out, because their samples were withdrawn.
	Withdrawn int64 `json:"withdrawn,omitempty"`
	// RecordKeys is set for JSON lines, which repeat the keys of a record. An export without it cannot be resumed.
	RecordKeys bool `json:"record_keys,omitempty"`
	// TrainFolder is set if the classes of an image folder are in train, beside val.
	TrainFolder bool `json:"train_folder,omitempty"`
	// Renamed lists the classes that have another name than in the samples' own files.
	Renamed string `json:"renamed,omitempty"`
}

func (h *Head) describeOrder() string {
	order := "in generation order"
	if h.Order == OrderShuffled {
		order = fmt.Sprintf("shuffled by %d", h.OrderSeed)
	}
	if h.ShardBy != "" {
		order += ", sharded by " + h.ShardBy
	}
	return order
}

// currentLayout is the format version of Head, Shard and Description.
const currentLayout = "export/2"

// Shard describes a complete shard. Each one is a line of the journal, from which an interrupted export resumes.
type Shard struct {
	File    string      `json:"file"`
	SHA256  loop.Digest `json:"sha256"`
	Bytes   int64       `json:"bytes"` // file size
	Samples int64       `json:"samples"`
	// Set is zero unless the export is sharded by a factor. The shards of a set are consecutive.
	Set ShardSet `json:"set,omitzero"`
	// Members lists the members that the shard's samples may have.
	Members []string `json:"members"`
	// Text lists the members that a table stores as text or JSON. The others are binary.
	Text []string `json:"text,omitempty"`
	// Features maps members to their types, for formats whose readers would otherwise infer them.
	Features map[string]*feature `json:"features,omitempty"`
	// Blocks is set if its samples have block_id and block_position.
	Blocks bool `json:"blocks,omitempty"`
	// Space is the space version whose factors and levels describe the shard's samples.
	Space string `json:"space,omitempty"`
	// Provenance reports whether the samples record their generator, settings and gates.
	Provenance bool `json:"provenance,omitempty"`
	// Broken lets a resumed or repeated export warn of the images in this shard.
	Broken brokenImages `json:"broken_images,omitzero"`
}
