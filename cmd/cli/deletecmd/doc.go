// Package deletecmd has the subcommands that delete data: `hone dataset delete`, `campaign delete`, `outcomes delete`,
// `sample erase` and `model unseal`, and `lake deletions`, which lists their records. They share one procedure: a dry
// run, a confirmation, and then a request that deletes only what the dry run counted. `experiment delete` lists an
// experiment's parts instead, and sends a request for each.
package deletecmd
