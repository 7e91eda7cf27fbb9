package program

import (
	"fmt"
	"math/bits"

	"hone/dataset/files/importing/folder"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file tells the user what a call has written that no sample gets.

func (s *script) reportBlock(b *blockOutput, keepsCallFiles bool) {
	s.notifyAll(b.Warnings)
	s.reportOmissions(b.LeftOut)
	s.reportFiles(b.Unlabelled, "have no label, or match no pattern of its command",
		"If they are samples, the data lack their kind: correct the pattern or the labels.")
	if !keepsCallFiles {
		for _, list := range b.unreadLists() {
			s.notify("list "+list, fmt.Sprintf("The generator's %s lists something for each sample, and is not kept. "+
				"If that is their label, add {text=%[1]s} or {class=%[1]s} to its command.", list))
		}
		s.reportFiles(b.Unused, "belong to no sample", "docs/reference/formats.md lists the labels that Hone reads.")
	}

	if count := b.call.count; len(b.Samples) > count {
		s.notify("surplus", fmt.Sprintf("A call for %s wrote %d. The surplus is left out, such as %s. "+
			"If several images are one sample, add {image=PATTERN} to the command, for the main one. "+
			"If the command also copies earlier samples, let the generator write into {dir}.",
			humanize.Count(count, "sample"), len(b.Samples), quoted(b.Samples[count].Main)))
	}
}

// reportFiles reports again if the number of files has doubled, so that a harmless file of each call hides no others.
func (s *script) reportFiles(files []string, reason, remedy string) {
	if len(files) == 0 {
		return
	}
	topic := fmt.Sprint(reason, bits.Len(uint(len(files))))
	s.notify(topic, fmt.Sprintf("These files of the generator %s, and are not kept (%d in one call): %s. %s",
		reason, len(files), humanize.Printable(humanize.List(humanize.Abbreviate(files, 8))), remedy))
}

func (s *script) reportOmissions(omissions folder.Omissions) {
	for _, omission := range omissions {
		s.notify(omission.Reason, fmt.Sprintf("Of one call's labels, these are left out: %s.", omission))
	}
}

func (s *script) reportFailure(err error) {
	if err != nil {
		s.notify("failed", fmt.Sprintf("A sample is generated again, because %v.", err))
	}
}

func (s *script) reportUnreadable(err error) {
	s.notify("labels", fmt.Sprintf("The samples get no boxes.json, because of their %v.", err))
}

// notifyAll takes warnings by topic.
func (s *script) notifyAll(warnings map[string]string) {
	for _, topic := range lists.SortedKeys(warnings) {
		s.notify(topic, warnings[topic])
	}
}
