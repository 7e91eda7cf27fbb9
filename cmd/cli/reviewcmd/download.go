package reviewcmd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/server/report"
)

// thumbnailSize bounds the images of a contact sheet, in pixels per side.
const thumbnailSize = 384

// checkSheet validates --sheet, the path of a contact sheet: one page with a thumbnail and facts for each sample.
func checkSheet(path string) error {
	ext := filepath.Ext(path)
	if path != "" && ext != ".html" && ext != ".png" {
		return usage.Errorf("--sheet must end in .html or .png, not %q", path)
	}
	return nil
}

// download writes the items' files and their contact sheet, if the flags ask for them. It skips withdrawn samples.
func download(
	ctx context.Context, cmd *cli.Command, client *api.Client, campaign string, items []api.ReviewItem,
) error {
	dir := cmd.String("save")
	sheetPath := cmd.String("sheet")
	if dir == "" && sheetPath == "" {
		return nil
	}

	sheet := report.ContactSheet{Title: "Review of " + campaign}
	saved := 0
	for _, item := range items {
		if item.Withdrawn {
			continue
		}

		members, err := client.ReviewFiles(ctx, campaign, &item)
		if err == nil && dir != "" {
			err = saveMembers(dir, item.Sample, members)
		}
		if err != nil {
			return err
		}

		saved++
		if sheetPath != "" {
			sheet.Samples = append(sheet.Samples, contactOf(&item, members))
		}
	}

	sheet.Subtitle = cmdutil.CountNoun(saved, "sample")
	if sheetPath != "" {
		if err := writeSheet(sheetPath, &sheet); err != nil {
			return err
		}
	}

	destinations := slices.DeleteFunc([]string{dir, sheetPath}, func(s string) bool { return s == "" })
	cmdutil.Notef(cmd, "Wrote %s to %s", sheet.Subtitle, strings.Join(destinations, " and "))
	return nil
}

// saveMembers writes a sample's files into dir, as SAMPLE.EXT. The names come from the server, so it rejects any that
// would lead out of dir.
func saveMembers(dir, sample string, members []loop.Member) error {
	if err := private.MkdirNamed(dir); err != nil {
		return err
	}

	for _, m := range members {
		name := sample + "." + m.Ext
		if name != filepath.Base(name) {
			return fmt.Errorf("%q is not a file name", name)
		}
		if err := os.WriteFile(filepath.Join(dir, name), m.Bytes, 0o660); err != nil {
			return err
		}
	}
	return nil
}

func writeSheet(path string, sheet *report.ContactSheet) error {
	write := sheet.WriteHTML
	if filepath.Ext(path) == ".png" {
		write = sheet.WritePNG
	}
	var page bytes.Buffer
	if err := write(&page); err != nil {
		return err
	}
	return os.WriteFile(path, page.Bytes(), 0o666)
}

// maxShownLabel bounds a text member that a contact sheet shows in full, in bytes.
const maxShownLabel = 200

// contactOf returns a sample's entry in a contact sheet. A rejected sample may have an image that cannot be decoded,
// which is not an error.
func contactOf(item *api.ReviewItem, members []loop.Member) report.Contact {
	contact := report.NewContact(members, thumbnailSize)
	contact.Facts = append([]report.Fact{
		{Name: "sample", Value: item.Sample},
		{Name: "queue", Value: strings.Join(item.Queues, ",")},
	}, factsOf(item)...)
	if contact.Problem == "" && item.RejectedBy != "" {
		contact.Problem = strings.Join(item.Why, "; ")
	}

	for _, m := range members {
		// Short text files, such as labels, also become facts, unless there is an excerpt.
		// Ext may be txt or boxes.json, and the added dot gives both an extension.
		isText := slices.Contains([]string{".json", ".txt", ".cls"}, filepath.Ext("."+m.Ext))
		if isText && len(m.Bytes) <= maxShownLabel && contact.Text == nil {
			contact.Facts = append(contact.Facts, report.Fact{
				Name:  m.Ext,
				Value: humanize.Printable(strings.TrimSpace(string(m.Bytes))),
			})
		}
	}
	return contact
}

// factsOf lists a sample's factors, then its derived labels.
func factsOf(item *api.ReviewItem) (facts []report.Fact) {
	for _, name := range lists.SortedKeys(item.Scenario) {
		value := fmt.Sprint(item.Scenario[name])
		// The value of a numeric factor is a json.Number. Shorten it to four digits.
		if number, ok := item.Scenario[name].(interface{ Float64() (float64, error) }); ok {
			if x, err := number.Float64(); err == nil {
				value = fmt.Sprintf("%.4g", x)
			}
		}
		facts = append(facts, report.Fact{Name: name, Value: value})
	}

	for _, name := range lists.SortedKeys(item.Labels) {
		facts = append(facts, report.Fact{Name: name, Value: item.Labels[name]})
	}
	return facts
}
