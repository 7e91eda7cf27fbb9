package labelstudio

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/api/queuename"
	"hone/dataset/files/labelling"
	"hone/internal/lists"
	"hone/loop"
)

// sync is one call of [Connection.Sync].
type sync struct {
	*Connection
	studio *client
	index  *Index
	report Report

	settings  settings
	startedAt time.Time

	// queue has all examples that are not erased, and items has them by name. current has only the unexpired requests.
	queue, current api.LabelRequest
	items          map[string]api.LabelledItem
	// askedAt has the time of the first request for each version of the dataset.
	askedAt map[int]string
	// versions has those versions of the dataset that still exist.
	versions map[int]bool

	// tasks are those of the queue's tasks that this sync has read, by ID.
	tasks map[int]Task
}

func (s *sync) warnf(format string, args ...any) {
	s.report.Warnings = append(s.report.Warnings, fmt.Sprintf(format, args...))
}

func (s *sync) run(ctx context.Context) error {
	if err := s.readSettings(ctx); err != nil {
		return err
	}
	s.index.resetUnlessFor(s.Address.String()+" "+s.settings.CreatedAt, s.startedAt)

	err := s.readQueue(ctx)
	if errors.Is(err, loop.ErrNotFound) { // the loop has asked for no label
		return nil
	}
	if err != nil {
		return err
	}

	// An erasure comes before all that a person's configuration can prevent.
	for _, step := range []func(context.Context) error{s.readTasks, s.deleteNeedless, s.withdraw, s.collect, s.ask} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *sync) readQueue(ctx context.Context) error {
	// The examples are read last, so that none appears to be erased because its request arrives meanwhile, or to be expired
	// because it is copied meanwhile.
	versions, err := s.Hone.DatasetVersions(ctx, s.Dataset)
	if err != nil && !errors.Is(err, loop.ErrNotFound) { // all versions may have expired
		return err
	}
	s.versions = lists.Set(lists.Map(versions, func(d api.Dataset) int { return d.Version }))

	requests, err := s.Hone.LabelRequests(ctx, s.Space, false /* open */)
	if err != nil {
		return err
	}
	s.askedAt = map[int]string{}
	for _, r := range slices.Backward(requests) {
		if r.Dataset == s.Dataset {
			s.askedAt[r.Version] = r.At
		}
	}

	s.current, err = s.Hone.LabelQueue(ctx, s.Space, s.Dataset, false /* expired */)
	if err != nil {
		return err
	}
	s.queue, err = s.Hone.LabelQueue(ctx, s.Space, s.Dataset, true /* expired */)
	s.items = labelling.ByExample(s.queue.Examples)
	s.queue.Boxes = s.Boxes
	s.current.Boxes = s.Boxes
	return err
}

// stampOf returns the [provenance.AskedAt] of an example, or "" if the queue has no request for its version.
func (s *sync) stampOf(name string) string {
	example, _ := queuename.Parse(name)
	if example.Dataset != s.Dataset {
		return ""
	}
	return s.askedAt[example.Version]
}

// open returns the examples that await an answer, in the queue's order.
func (s *sync) open() []api.LabelledItem {
	return lists.Filter(s.current.Examples, func(item api.LabelledItem) bool { return item.At == "" })
}

// readTasks reads the tasks that have changed, and those that need attention although they have not. It adds the queue's
// own to the index, and removes those that have gone.
func (s *sync) readTasks(ctx context.Context) error {
	changed, err := s.studio.changedSince(ctx, s.index.since())
	if err != nil {
		return err
	}
	s.tasks = map[int]Task{}
	s.add(changed)

	isOpen := labelling.ByExample(s.open())
	main := s.index.mainTasks()
	watched := lists.Filter(lists.SortedKeys(s.index.Tasks), func(id int) bool {
		e := s.index.Tasks[id]
		_, isRead := s.tasks[id]
		isUnsettled := e.HasLostLabel || (e.IsSubmitted && e.Settled == "")
		return !isRead && (isUnsettled || isOpen[e.Example].Example != "" || s.isNeedless(id, main))
	})
	found, err := s.studio.find(ctx, watched)
	if err != nil {
		return err
	}
	s.add(found)
	for _, id := range watched {
		if _, exists := s.tasks[id]; !exists {
			delete(s.index.Tasks, id)
		}
	}
	s.index.ReadAt = s.startedAt
	return nil
}

// add takes note of those of some tasks that were made for this queue.
func (s *sync) add(tasks []Task) {
	for _, t := range tasks {
		origin := t.Meta.Hone
		if origin.AskedAt == "" || origin.AskedAt != s.stampOf(origin.Example) {
			continue
		}
		e := entry{Example: origin.Example, IsSubmitted: len(t.submitted()) > 0}
		if s.index.Tasks[t.ID].Settled == t.UpdatedAt {
			e.Settled = t.UpdatedAt
		}
		e.HasLostLabel = s.hasLostLabel(&t)
		s.index.Tasks[t.ID] = e
		s.tasks[t.ID] = t
	}
}

// isNeedless reports whether a task's example is erased or has expired unanswered (C35), or whether the task asks for work
// that another task asks for too, or that was done elsewhere.
func (s *sync) isNeedless(id int, main map[string]int) bool {
	e := s.index.Tasks[id]
	item, exists := s.items[e.Example]
	isAnsweredElsewhere := item.At != "" && !strings.HasPrefix(labelling.AuthorOf(item), authorPrefix)
	isUntouched := !e.IsSubmitted && !s.tasks[id].HasDraft
	example, _ := queuename.Parse(e.Example)
	isExpired := !s.versions[example.Version] && !item.Kept && !e.IsSubmitted // no answer could be trained on
	return !exists || isExpired || (isUntouched && (isAnsweredElsewhere || main[e.Example] != id))
}

// deleteNeedless deletes only tasks that it has just read, since an ID in the index may have become another task's.
func (s *sync) deleteNeedless(ctx context.Context) error {
	main := s.index.mainTasks()
	needless := lists.Filter(lists.SortedKeys(s.tasks), func(id int) bool { return s.isNeedless(id, main) })
	for _, id := range needless {
		err := s.studio.delete(ctx, id)
		if statusOf(err) != 0 { // the answers need not wait for it
			s.warnf("Task %d is erased or no longer needed, but could not be deleted: %v", id, err)
			delete(s.tasks, id)
			continue
		}
		if err != nil {
			return err
		}
		delete(s.tasks, id)
		delete(s.index.Tasks, id)
		s.report.Deleted++
	}
	return nil
}

// collect records the answers of the tasks that are not settled.
func (s *sync) collect(ctx context.Context) error {
	f, err := s.findForm(&s.queue.LabelQuestion)
	if err != nil {
		return err
	}
	pending := lists.Filter(lists.SortedValues(s.tasks), func(t Task) bool {
		return s.index.Tasks[t.ID].IsSubmitted && s.index.Tasks[t.ID].Settled == ""
	})
	var answers []labelling.Answer
	for _, t := range pending {
		f.dropOtherResults(&t, s.Boxes)
		answers = append(answers, t.answers()...)
	}

	omissions, err := s.record(ctx, answers)
	if err != nil {
		return err
	}
	isLeftOut := map[string]bool{}
	for _, omission := range omissions {
		s.warnf("Left out an answer: %v", omission.Cause)
		isLeftOut[omission.Example] = true
	}
	for _, t := range pending {
		if example := t.Meta.Hone.Example; !isLeftOut[example] {
			s.index.Tasks[t.ID] = entry{Example: example, Settled: t.UpdatedAt, IsSubmitted: true}
		}
	}
	return nil
}

// record records the valid answers, unless Hone has a later label of another author. It returns what it has left out.
func (s *sync) record(ctx context.Context, answers []labelling.Answer) (omissions []labelling.Omission, _ error) {
	resolver := labelling.NewResolver(&s.queue)
	var valid []labelling.Answer
	for _, a := range answers {
		if a.IsOutdated(s.items[a.Example]) {
			continue
		}
		if !s.Boxes && a.Annotation != nil {
			a.Invalid = errors.New("was submitted without a class")
		}
		if err := resolver.Resolve(&a); err != nil {
			omissions = append(omissions, labelling.Omission{Example: a.Example, Cause: err})
			continue
		}
		valid = append(valid, a)
	}

	// Only a correction overrules, so that a first answer cannot replace a label that has arrived since the queue was read.
	selection := labelling.Select(&s.queue, valid, true /* overrule */)
	first := lists.Filter(selection.Posted, func(a labelling.Answer) bool { return s.items[a.Example].At == "" })
	recorder := labelling.Recorder{Client: s.Hone, Space: s.Space}
	err := errors.Join(
		recorder.Record(ctx, first, false /* overrule */),
		recorder.Record(ctx, selection.Replacing, true /* overrule */))
	s.report.Recorded = recorder.Total.Recorded
	s.current.Examples = lists.Filter(s.current.Examples, func(item api.LabelledItem) bool {
		return !slices.ContainsFunc(first, func(a labelling.Answer) bool { return a.Example == item.Example })
	})
	return slices.Concat(omissions, selection.Disputes, recorder.Refused), err
}

// ask sends a task for each open example that has none.
func (s *sync) ask(ctx context.Context) error {
	open := s.open()
	if len(open) == 0 {
		return nil
	}
	f, err := s.configure(ctx, &s.current.LabelQuestion)
	if err != nil {
		return err
	}
	s.checkPrelabelling()

	main := s.index.mainTasks()
	hasTask := lists.Set(slices.Collect(maps.Keys(main)))
	names := lists.Map(open, func(item api.LabelledItem) string { return item.Example })
	s.report.Skipped = lists.Count(names, func(name string) bool {
		task := s.tasks[main[name]]
		return len(task.Annotations) > 0 && len(task.submitted()) == 0
	})

	unsent := lists.Filter(names, func(name string) bool { return !hasTask[name] })
	sendErr := labelling.EachSample(ctx, s.Hone, unsent, func(sample labelling.Sample) (err error) {
		hasTask[sample.String()], err = s.send(ctx, f, &sample)
		return err
	})

	// The server keeps the photographs of tasks beyond their expiry, so that late answers count.
	waiting := lists.Filter(names, func(name string) bool { return hasTask[name] })
	unrecorded := lists.Filter(waiting, func(name string) bool { return !s.items[name].HasTask })
	return errors.Join(sendErr, s.Hone.RecordExport(ctx, s.Space, "a night", unrecorded, true /* asTasks */))
}

// send creates an example's task. A fault of that one example is only a warning.
func (s *sync) send(ctx context.Context, f *form, sample *labelling.Sample) (isSent bool, _ error) {
	name := sample.String()
	shown, imageErr := s.Image(sample.Members)
	uri, size, err := dataURI(shown.Bytes)
	if imageErr != nil || err != nil {
		s.warnf("%q has no task, because its image cannot be shown: %v", name, cmp.Or(imageErr, err))
		return false, nil
	}

	task := f.newTask(s.items[name], uri, size)
	task.Meta.Hone.Example = name
	task.Meta.Hone.AskedAt = s.stampOf(name)
	task.Meta.Hone.Width = size.X
	task.Meta.Hone.Height = size.Y

	err = s.studio.create(ctx, task)
	if status := statusOf(err); status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge {
		s.warnf("The task for %q was refused: %v", name, err)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	s.report.Sent++
	return true, nil
}
