// Package photos prepares a campaign that is steered by real images, for hone make --like and for the key like of a
// project.
//
// [Find] resolves the user's folder or dataset, and [Images.Import] stores a folder as the reference of the gate
// likeness. A [Camera] is fitted before the campaign is created: a small campaign renders images without it, and the
// result is the user's space with the camera's factors. [FindObjects] finds the photographs that have boxes or masks.
//
// # Failures
//
// Find and [PlanCamera] create nothing, so a command can reject its input before it starts. Importing is idempotent,
// because a folder's dataset is named after its content.
package photos
