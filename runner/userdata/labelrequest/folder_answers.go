package labelrequest

import (
	"context"
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/dataset/files/labelled"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/userdata/photos"
)

// folderAuthor is the author of the answers that come from the folder.
const folderAuthor = "hone run"

func isFromFolder(item api.LabelledItem) bool {
	return item.Author == folderAuthor || item.StatedAuthor == folderAuthor
}

// RecordAnswers answers the open examples of the project's requests with the labels of its folder, so that nobody
// labels them again.
func (a *Asker) RecordAnswers(ctx context.Context, set *labelled.Set) error {
	requests, err := a.openRequests(ctx)
	if err != nil || len(requests) == 0 {
		return err
	}
	answers, err := set.Answers()
	if err != nil {
		return err
	}

	// People move and rename the copies, and add other photographs, so only the content identifies one.
	byContent := map[loop.Digest]api.Label{}
	for _, answer := range answers {
		content, err := os.ReadFile(answer.Example)
		if err != nil {
			return err
		}
		byContent[sha256.Sum256(content)] = answer
	}

	for _, request := range requests {
		if err := a.answer(ctx, request.Name, byContent); err != nil {
			return err
		}
	}
	return nil
}

// openRequests lists the open requests for the project's photographs. Other projects may use the same space.
func (a *Asker) openRequests(ctx context.Context) ([]api.LabelRequest, error) {
	key := a.Script.Labels
	requests, _ := a.Client.LabelRequests(ctx, a.BaseCampaign.Space, true /* open */) // a new server lacks the space
	requests = lists.Filter(requests, func(r api.LabelRequest) bool { return strings.HasPrefix(r.Name, requestPrefix) })
	if len(requests) == 0 {
		return nil, nil
	}

	pool, err := photos.Find(ctx, a.Session, "from", key.From, a.BaseCampaign.Space)
	return lists.Filter(requests, func(r api.LabelRequest) bool { return r.Dataset == pool.Dataset }), err
}

// answer records the answers that one request lacks. It posts them singly, since a post's size is limited.
func (a *Asker) answer(ctx context.Context, name string, byContent map[loop.Digest]api.Label) error {
	request, err := a.Client.LabelRequest(ctx, a.BaseCampaign.Space, name)
	if err != nil {
		return err
	}

	isOpen := func(item api.LabelledItem) bool { return item.At == "" }
	for _, item := range lists.Filter(request.Examples, isOpen) {
		content, err := os.ReadFile(filepath.Join(a.Script.Labels.From, item.Example))
		if err != nil {
			return err
		}
		answer, isLabelled := byContent[sha256.Sum256(content)]
		class, isOffered := offeredClass(request.Classes, answer.Class)
		if !isLabelled || !isOffered {
			continue
		}

		answer.Example = item.Example
		answer.Class = class
		labels := api.Labels{Labels: []api.Label{answer}, Author: folderAuthor}
		if _, err := a.Client.RecordLabels(ctx, request.Space, labels); err != nil {
			return err
		}
	}
	return nil
}

// offeredClass returns a request's spelling of a class, and whether the request accepts it.
func offeredClass(offered []string, class string) (string, bool) {
	if i := evidence.MatchClasses(offered, []string{class})[0]; i >= 0 {
		return offered[i], true
	}
	return class, class == "" || len(offered) == 0
}
