package analytics

var sampleBlocksView = sqlTable{
	name: "sample_blocks",
	view: true,
	comment: "Each sample that one call made together with others, such as the frames of a clip. " +
		"The replacement of a rejected sample had another call, and has no row.",
	columns: []sqlColumn{
		campaignViewColumn,
		viewColumn("digest", "The sample's digest."),
		viewColumn("split", "Its split, which all samples of a block share."),
		viewColumn("block_id", "Its block."),
		viewColumn("block_position", "Its position in the block, from 1."),
	},
}
