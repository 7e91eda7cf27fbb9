package evalfile

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"hone/tests/long"
)

// Most files have the results of one model: these counts, or these metrics.
const (
	counts  = "bolt 9/10 hex_nut 1/4 screw 3/6"
	metrics = "bolt=0.9 hex_nut=0.2 screw=0.7"
)

const textReport = `              precision    recall  f1-score   support

        bolt       0.69      0.90      0.78        10
     Hex nut       1.00      0.25      0.40         4
       screw       0.50      0.50      0.50         6

    accuracy                           0.65        20
   macro avg       0.73      0.55      0.56        20
weighted avg       0.70      0.65      0.62        20
`

const jsonReport = `{"bolt": {"precision": 0.69, "recall": 0.9, "support": 10.0},
	"hex_nut": {"precision": NaN, "recall": 0.25, "support": 4.0}, "screw": {"precision": 0.5, "recall": 0.5, "support": 6.0},
	"accuracy": 0.65, "macro avg": {"precision": 0.73, "recall": 0.55, "support": 20.0}}`

func replaced(text string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(text)
}

func TestAClassificationReportGivesCounts(t *testing.T) {
	long.Medium(t)
	perfect := replaced(textReport, "0.90", "1.00", "0.25", "1.00", "0.50", "1.00", "0.65", "1.00")
	twoReports := "Validation:\n" + textReport + "Test:\n" + perfect
	nested := `{"val": ` + jsonReport + `, "test": ` + replaced(jsonReport, "0.25", "0.5") + "}"

	runTrials(t, map[string]trial{
		"text":                 {file: "r.txt", content: textReport, want: counts, says: "report (3 classes, 20 examples)"},
		"JSON":                 {file: "r.json", content: jsonReport, want: counts},
		"YAML":                 {file: "r.yaml", content: "bolt:\n  recall: 0.9\n  support: 10.0\n", want: "bolt 9/10"},
		"a numeral in YAML":    {file: "r.yaml", content: "1.10:\n  recall: 0.90\n  support: 10\n", want: "1.10 9/10"},
		"as Python prints it":  {file: "r.txt", content: replaced(jsonReport, `"`, "'", "\n\t", " "), want: counts},
		"as text in JSON":      {file: "r.json", content: fmt.Sprintf(`{"report": %q}`, textReport), want: counts},
		"with thousands":       {content: "class;correct;total\nbolt;1 000;1.260,0\n", want: "bolt 1000/1260"},
		"without its index":    {content: "precision,recall,f1-score,support\n1,1,1,4\n", says: "without the names"},
		"pushed":               {file: "r.txt", content: textReport, change: asPush, want: counts},
		"in a log":             {file: "r.log", content: "[12:00] fit, done\nINFO:root:" + textReport + "\nsaved 1", want: counts},
		"stray bytes in a log": {file: "r.txt", content: "\x00\xe2\x96\n" + textReport, want: counts},
		"in Windows-1252":      {file: "r.txt", content: replaced(textReport, "bolt", "\xe9cru"), says: "is not UTF-8"},
		"on Windows":           {file: "r.txt", content: "\ufeff" + replaced(textReport, "\n", "\r\n"), want: counts},
		"with class numbers": {
			content: replaced(textReport, "bolt", "0", "Hex nut", "1", "screw", "2"),
			want:    counts,
			says:    "0 is bolt",
		},
		"through pandas": {
			content: ",bolt,hex_nut,screw,accuracy,macro avg\nrecall,0.9,0.25,0.5,0.65,0.55\nsupport,10.0,4.0,6.0,0.65,20.0\n",
			want:    counts,
		},
		"from a German spreadsheet": {
			content: "Klasse;recall;support\nbolt;90,0%;10\nhex_nut;25,0%;4\nscrew;50,0%;6\nGesamt;65,0%;20\n",
			want:    counts,
		},
		"successes and totals": {content: "class,correct,total\nbolt,9,10\nhex_nut,1,4\nscrew,3,6\n", want: counts},
		"a class named like a total": {
			content: replaced(textReport, "bolt", "average"),
			classes: []string{"average", "hex_nut", "screw"},
			want:    replaced(counts, "bolt", "average"),
		},
		"a class that is no level of label": {
			content: replaced(textReport, "screw", "rivet"),
			factor:  "label",
			want:    replaced(counts, "screw", "unknown"),
			says:    "not among those of the samples: rivet",
		},
		"a verdict on F1":       {content: textReport, metric: "macro_f1", want: "all=0.56 bolt=0.78 hex_nut=0.4 screw=0.5"},
		"a verdict on top1":     {content: textReport, metric: "top1", want: "all=0.65 " + counts},
		"too few digits":        {content: "class,recall,support\nbolt,0.91,1000\n", want: "bolt 910/1000", warns: "0.5 points"},
		"a wrong total":         {content: replaced(textReport, " 20\n", " 25\n"), says: "its total is 25"},
		"a wrong accuracy":      {content: replaced(textReport, "0.65", "0.95"), says: "but it states 0.95"},
		"several labels":        {content: textReport + "samples avg 0.5 0.5 0.5 20\n", says: "several labels"},
		"one for each epoch":    {file: "r.txt", content: perfect + textReport, want: counts, says: "the last counts"},
		"two sets":              {file: "r.txt", content: twoReports, says: "different sets"},
		"one of two sets":       {content: twoReports, change: printed("Validation: {table}"), want: counts},
		"two sets in JSON":      {file: "r.json", content: nested, says: "several results (test, val)"},
		"one of those, by path": {file: "r.json", content: nested, change: func(o *Options) { o.Table.Sheet = "val" }, want: counts},
	})
}

const (
	byLabel      = ",bolt,hex_nut,screw\nbolt,9,0,1\nhex_nut,1,1,2\nscrew,3,0,3\n"
	byPrediction = ",bolt,hex_nut,screw\nbolt,9,1,3\nhex_nut,0,1,0\nscrew,1,2,3\n"
)

// classFolders returns the files of a ground truth, with the given number for each class.
func classFolders(sizes map[string]int) map[string]string {
	files := map[string]string{}
	for class, size := range sizes {
		for i := range size {
			files[fmt.Sprintf("%s/%d.png", class, i)] = ""
		}
	}
	return files
}

func workbookOf(csv string) string {
	book := excelize.NewFile()
	for i, line := range strings.Fields(csv) {
		book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), new(strings.Split(line, ",")))
	}
	content, _ := book.WriteToBuffer()
	return content.String()
}

func TestAConfusionMatrixGivesCounts(t *testing.T) {
	long.Medium(t)
	stated := []string{"rows=label"}
	const header = "\x93NUMPY\x01\x00v\x00{'descr': '<i8', 'fortran_order': False, 'shape': (3, 3), }  \n"
	array, _ := binary.Append([]byte(header), binary.LittleEndian, []int64{9, 0, 1, 1, 1, 2, 3, 0, 3})
	const detector = ",bolt,screw,background\nbolt,8,0,10\nscrew,0,4,0\nbackground,2,2,0\n"
	const normalised = "true,bolt,hex_nut,screw\nbolt,0.9,0,0.1\nhex_nut,0.4,0.2,0.4\nscrew,0.3,0,0.7\n"

	runTrials(t, map[string]trial{
		"without a heading":  {content: byLabel, says: "{rows: label}"},
		"without names":      {content: "9.0e+00,0,1\n1,1,2\n3,0,3\n", want: counts, rename: stated},
		"numbered by pandas": {content: ",0,1,2\n0,9,0,1\n1,1,1,2\n2,3,0,3\n", want: counts, rename: stated},
		"without an index":   {content: "0,1,2\n9,0,1\n1,1,2\n3,0,3\n", want: counts, rename: stated},
		"NumPy's save":       {file: "m.npy", content: string(array), want: counts, rename: stated},
		"NumPy's savetxt":    {file: "m.txt", content: "9 0 1\n1 1 2\n3 0 3\n", want: counts, rename: stated},
		"printed":            {file: "m.txt", content: "matrix: [[9 0 1]\n [1 1 2]\n [3 0 3]]\n", want: counts, rename: stated},
		"savetxt's header":   {content: "# bolt,hex_nut,screw\n9,0,1\n1,1,2\n3,0,3\n", want: counts, rename: stated},
		"a damaged cell":     {content: replaced(byLabel, "9", "ca. 9"), metric: "f1", says: "some cell is no count"},
		"a printed crosstab": {
			file:    "m.txt",
			content: "Predicted bolt hex nut screw\nActual\nbolt 9 0 1\nhex nut 1 1 2\nscrew 3 0 3\n",
			want:    counts,
		},
		"in a workbook":        {file: "m.xlsx", content: workbookOf("actual" + byLabel), want: counts},
		"a heading for both":   {content: `true\predicted` + byLabel, want: counts},
		"Ultralytics' heading": {content: "Predicted" + byPrediction, want: counts, says: "rows are the predicted"},
		"a stated direction":   {content: byPrediction, rename: []string{"rows=prediction"}, want: counts},
		"in JSON, in another order": {
			file:    "m.json",
			content: `{"labels": ["screw", "hex_nut", "bolt"], "matrix": [[3, 0, 3], [2, 1, 1], [1, 0, 9]]}`,
			want:    counts,
			rename:  stated,
		},
		"a crosstab with margins": {
			content: "y_true,bolt,screw,All\nbolt,9,1,10\nhex_nut,2,2,4\nscrew,3,3,6\nAll,14,6,20\n",
			want:    replaced(counts, "1/4", "0/4"),
		},
		"prefixes": {content: ",true_bolt,true_screw\npred_bolt,9,3\npred_screw,1,3\n", want: "bolt 9/10 screw 3/6"},
		"the direction from the ground truth": {
			content: byPrediction,
			truth:   classFolders(map[string]int{"bolt": 10, "hex_nut": 4, "screw": 6}),
			want:    counts,
		},
		"equal margins":            {content: "5,1,0\n1,2,0\n0,0,4\n", want: "bolt 5/6 hex_nut 2/3 screw 4/4"},
		"equal columns":            {content: "4,2,1\n1,3,0\n0,0,4\n", says: "may be transposed"},
		"a detector's":             {content: detector, says: "{rows: prediction}"},
		"a detector's, with rows":  {content: "Predicted" + detector, want: "bolt 8/10 screw 4/6", warns: "false detections"},
		"a detector's F1":          {content: "Predicted" + detector, metric: "f1", want: "bolt=0.5714 screw=0.8"},
		"normalised":               {content: normalised, says: "Save the counts"},
		"normalised, for a recall": {content: normalised, metric: "recall", want: metrics},
		"of pixels":                {content: "true,bolt,screw\nbolt,3e9,1e9\nscrew,0,1e9\n", says: "If they are pixels"},
		"of pixels, for the IoU":   {content: "true,bolt,screw\nbolt,3e9,1e9\nscrew,0,1e9\n", metric: "miou", want: "bolt=0.75 screw=0.5"},
	})
}

const ultralyticsOutput = "\x1b[K Class Images Instances Box(P R mAP50 mAP50-95): 100% ━━━━ 2/2 1.1it/s\n" +
	"  all 9 30 0.1 0.1 0.1 0.1\n\nValidating best.pt...\n" +
	"  Class Images Instances Box(P R mAP50 mAP50-95):  50%|██  | 1/2\r" +
	"  Class Images Instances Box(P R mAP50 mAP50-95): 100%|████| 2/2\n" +
	"  all 9 30 0.5 0.5 0.6 0.3\n bolt 9 10 1 1 0.9 0.4\n hex nut 9 10 1 1 0.2 1e-05\n screw 9 10 1 1 0.7 0.5\n" +
	"Speed: 0.1ms preprocess\n"

func TestATableOfClassesGivesTheirMetrics(t *testing.T) {
	long.Medium(t)
	const table = "class,AP\nbolt,0.9\nhex_nut,0.2\nscrew,0.7\n"
	const withTotal = "all=0.6 " + metrics

	runTrials(t, map[string]trial{
		"without a total":   {content: table, metric: "map", want: metrics, says: "unweighted mean"},
		"pushed":            {content: replaced(table, "class", "label"), metric: "ap", change: asPush, want: metrics},
		"with a total":      {content: table + "mAP,0.6\n", metric: "map", want: withTotal},
		"a foreign total":   {content: table + "moyenne,0.6\n", metric: "map", want: withTotal},
		"a sum":             {content: table + "Total,1.8\n", metric: "map", want: metrics},
		"undefined classes": {content: table + "rivet,nan\nnail,-1\n", metric: "map", want: metrics},
		"in columns":        {content: "metric,bolt,hex_nut,screw\nAcc,1,1,1\nIoU,0.9,0.2,0.7\n", metric: "miou", want: metrics},
		"in each epoch": {
			content: "epoch,class,ap\n9,bolt,0\n10,bolt,0.9\n9,hex_nut,0\n10,hex_nut,0.2\n10,screw,0.7\n",
			metric:  "ap",
			want:    metrics,
		},
		"Ultralytics, printed": {file: "o.log", content: ultralyticsOutput, metric: "map50", want: withTotal},
		"Ultralytics, after a line": {
			content: ultralyticsOutput + "Class mAP50\nall 0.3\n",
			change:  printed("Validating {table}"),
			metric:  "map50",
			want:    withTotal,
		},
		"Ultralytics' masks": {
			file:    "o.log",
			content: "Class Images Box(P mAP50) Mask(P mAP50)\nall 9 1 0.8 1 0.6\n",
			metric:  "map",
			rename:  []string{"Mask-mAP50=map"},
			want:    "all=0.6",
		},
		"Ultralytics' semantic masks": {
			content: "Class,Pixels,IoU,mIoU\nbolt,5,0.9,0.6\nhex_nut,6,0.2,0.6\nscrew,7,0.7,0.6\n",
			metric:  "miou",
			want:    metrics,
		},
		"Detectron2, printed": {
			file: "log.txt",
			content: "[01/02 d2.evaluation]: Per-category bbox AP: \n| category | AP | category | AP |\n|:--|:--|:--|:--|\n" +
				"| bolt | 0.9 | hex_nut | 0.2 |\n| screw | 0.7 |  |  |\n",
			metric: "map",
			want:   metrics,
		},
		"MMSegmentation, printed": {
			file: "1.log",
			content: "per class results:\n+--+--+\n| Class | IoU | Acc |\n+--+--+\n" +
				"| bolt | 0.9 | 1 |\n| hex_nut | 0.2 | 1 |\n| screw | 0.7 | nan |\n+--+--+\n",
			metric: "miou",
			want:   metrics,
		},
		"keyed by class": {
			file:    "m.json",
			content: `{"bolt": {"ap": 0.9, "ar": 1}, "hex_nut": {"ap": 0.2, "ar": 1}, "screw": {"ap": 0.7, "ar": 1}}`,
			metric:  "map",
			want:    metrics,
		},
		"TorchMetrics": {
			file:    "m.json",
			content: `{"map": 0.8, "map_per_class": [0.9, 0.7], "classes": [0, 2]}`,
			metric:  "map",
			want:    "bolt=0.9 screw=0.7",
		},
		"two sets":             {content: table + "bolt,0.5\n", metric: "map", says: "several rows"},
		"another figure":       {content: table, metric: "dice", says: "rename: {NAME: dice}"},
		"no metric":            {content: table, says: "add a task"},
		"a diverged training":  {content: "class,ap\nbolt,nan\nscrew,nan\n", metric: "ap", says: "diverged"},
		"unknown classes":      {content: "Teil,ap\nMutter,0.9\nBolzen,0.2\n", metric: "ap", says: "If the rows are classes"},
		"rows that are epochs": {content: "run,ap\na,0.9\nb,0.2\n", metric: "ap", rename: []string{"rows=epoch"}, want: "all=0.2"},
	})
}

func TestALogGivesItsLastEvaluation(t *testing.T) {
	long.Medium(t)
	const withTotal = "all=0.6 " + metrics
	const detectron = `{"bbox/AP": 0.1, "bbox/AP-bolt": 0.1, "iteration": 9}
{"bbox/AP": 0.6, "bbox/AP-bolt": 0.9, "bbox/AP-hex nut": 0.2, "bbox/AP-screw": 0.7, "bbox/AP50": 0.8, "bbox/APs": NaN, "iteration": 19}
{"total_loss": 0.3, "iteration": 20}`

	runTrials(t, map[string]trial{
		"timm": {
			content: "epoch,train_loss,eval_top1,eval_top5\n0,2,40,90\n1,1,65,95\n",
			metric:  "top1",
			rename:  []string{"eval_top1=top1"},
			want:    "all=65",
		},
		"Detectron2": {file: "metrics.json", content: detectron, metric: "map", rename: []string{"bbox/AP=map"}, want: withTotal},
		"Detectron2's AP50, which no class has": {
			file:    "metrics.json",
			content: detectron,
			metric:  "map",
			rename:  []string{"bbox/AP50=map"},
			want:    "all=0.8",
			says:    `"bbox/AP-{label}": map`,
		},
		"stated columns": {file: "m.json", content: detectron, metric: "map", rename: []string{"bbox/AP-{label}=map"}, want: metrics},
		"MMDetection": {
			file: "scalars.json",
			content: `{"loss": 1, "step": 9}
{"coco/bolt_precision": 0.9, "coco/hex_nut_precision": 0.2, "coco/screw_precision": 0.7, "coco/bbox_mAP": 0.6, "step": 1}`,
			metric: "map",
			rename: []string{"coco/bbox_mAP=map"},
			want:   withTotal,
		},
		"Hugging Face's detection": {
			file: "eval_results.json",
			content: `{"eval_map": 0.6, "eval_map_50": 0.8, "eval_map_bolt": 0.9, "eval_map_hex_nut": 0.2, "eval_map_screw": 0.7,
				"eval_mar_100_bolt": 1, "eval_mar_100_hex_nut": 1, "eval_mar_100_screw": 1}`,
			metric: "map",
			rename: []string{"eval_map=map"},
			want:   withTotal,
		},
		"Hugging Face's segmentation": {
			file: "trainer_state.json",
			content: `{"log_history": [{"loss": 1, "step": 1},
				{"eval_mean_iou": 0.6, "eval_per_category_iou": [0.9, 0.2, 0.7], "step": 2}]}`,
			metric: "miou",
			rename: []string{"eval_mean_iou=miou"},
			want:   withTotal,
		},
		"numbered columns": {content: "epoch,iou_0,iou_1,iou_2\n1,0,0,0\n2,0.9,0.2,0.7\n", metric: "miou", want: metrics},
		"a nested object": {
			file:    "m.json",
			content: `{"map": 0.6, "per_class": {"bolt": 0.9, "hex_nut": 0.2, "screw": 0.7}}`,
			metric:  "map",
			want:    withTotal,
		},
		"epochs that are named like classes": {
			content: ",epoch,top1\n0,0,0.2\n1,1,0.4\n2,2,0.6\n",
			classes: []string{"0", "1", "2"},
			metric:  "top1",
			want:    "all=0.6",
		},
		"pushed":                     {content: "step,map\n1,0.5\n2,0.6\n", metric: "map", change: asPush, want: "all=0.6"},
		"pushed as a learning curve": {content: "epoch,map\n1,0.5\n2,0.6\n", metric: "map", change: asPush, want: "=0.5 =0.6"},
		"pushed with known columns":  {content: "map\n0.5\n0.6\n", metric: "map", change: asPush, want: "=0.5 =0.6"},
		"a training metric":          {content: "epoch,acc,val_acc\n0,0.9,0.5\n", metric: "acc", says: "rename: {val_acc: acc}"},
		"no metric":                  {content: "epoch,val_acc\n0,0.5\n", metric: "top1", says: "Its columns are epoch, val_acc"},
		"NaN in a CSV file":          {content: "epoch,acc\n0,0.5\n1,nan\n", metric: "acc", says: "no finite acc"},
		"NaN in JSON lines":          {file: "l.json", content: `{"acc": 0.5}` + "\n" + `{"acc": NaN}`, metric: "acc", says: "no finite acc"},
		"NaN in a JSON list":         {file: "l.json", content: `{"log": [{"acc": 0.5}, {"acc": NaN}]}`, metric: "acc", says: "no finite acc"},
	})
}

func TestAPatternReadsTheLastPrintedFigures(t *testing.T) {
	const output = "train accuracy 99%, test accuracy 40%\nAP of bolt: 0.1\n" +
		"train accuracy 99%, test   accuracy \x1b[1m65.5\x1b[0m%. Correct: 1,310/2,000\n" +
		"AP of    bolt: 0.9\nAP of hex nut: 0.2\nAP of   screw: .7\nloss nan\n"
	with := func(pattern, want, says string) trial {
		return trial{content: output, metric: "score", change: printed(pattern), want: want, says: says}
	}

	runTrials(t, map[string]trial{
		"the whole set":   with("test accuracy {score}%", "all=65.5", ""),
		"each class":      with("AP of {label}: {score}", metrics, ""),
		"counts":          with("Correct: {correct}/{total}", "unknown 1310/2000", ""),
		"two sets":        with("accuracy {score}%", "", "several sets (test, train)"),
		"no match":        with("val accuracy {score}", "", "no line has"),
		"no metric":       with("test accuracy {top1}", "", "write {score}"),
		"no finite value": with("loss {score}", "", "diverged"),
		"other lines": {
			content: output,
			metric:  "score",
			change:  printed("{label}: {score}"),
			says:    "also matches Correct",
		},
		"other lines beside stated classes": {
			content: output,
			metric:  "score",
			change: func(o *Options) {
				o.Pattern = "{label}: {score}"
				o.Classes = []string{"bolt", "hex_nut", "screw"}
			},
			want: metrics,
		},
	})
}
