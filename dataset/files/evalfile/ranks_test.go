package evalfile

import "testing"

func TestATableOfScoresGivesEachImageItsBestClass(t *testing.T) {
	truth := map[string]string{"bolt/a.png": "1", "hex_nut/b.png": "2", "screw/c.png": "3"}
	const want = "bolt 1/1 hex_nut 1/1 screw 0/1"
	const byClass = ",bolt,hex_nut,screw\na.png,.5,.1,.4\nb.png,0,1,0\nc.png,.6,.1,.3\n"
	const rowPerClass = "file,prediction,confidence\na.png,bolt,.6\na.png,screw,.4\nb.png,bolt,.1\nb.png,hex_nut,.9\n" +
		"c.png,bolt,.7\nc.png,screw,.3\n"

	runTrials(t, map[string]trial{
		"a column for each class": {truth: truth, content: byClass, want: want, says: "highest score"},
		"pushed":                  {truth: truth, content: byClass, want: want, change: asPush},
		"a row for each class":    {truth: truth, content: rowPerClass, want: want},
		"pushed rows":             {truth: truth, content: rowPerClass, want: want, change: asPush},
		"timm's best two": {
			truth: truth, want: want, says: "0 is bolt",
			content: "filename,index,prob\na.png,[0 2],[0.6 0.4]\nb.png,[1 0],[0.9 0.1]\nc.png,[0 2],[0.7 0.3]\n",
		},
		"a pipeline's lists": {
			truth: truth, file: "results.json", want: want,
			content: `{"a.png": [{"label": "LABEL_0", "score": 0.6}, {"label": "LABEL_2", "score": 0.4}],
				"b.png": [{"label": "LABEL_1", "score": 0.6}, {"label": "LABEL_2", "score": 0.4}],
				"c.png": [{"label": "LABEL_0", "score": 0.6}, {"label": "LABEL_2", "score": 0.4}]}`,
		},
		"the column label is no prediction": {
			truth: truth, says: "descending order",
			content: "file,label,probs\na.png,bolt,[.5 .4 .1]\nb.png,hex_nut,[.5 .4 .1]\nc.png,screw,[.5 .4 .1]\n",
		},
		"rows of several epochs are no ranks": {
			truth: truth, says: "is repeated",
			content: "file,prediction,confidence,epoch\na.png,bolt,.6,1\na.png,screw,.4,2\nb.png,bolt,.1,1\nb.png,hex_nut,.9,2\n" +
				"c.png,bolt,.7,1\nc.png,screw,.3,2\n",
		},
		"a name of two files": {
			truth:   map[string]string{"bolt/a.png": "1", "screw/a.png": "2", "screw/c.png": "3"},
			content: byClass, says: "several files",
		},
	})
}

func TestNamesThatAreNumbersStayNames(t *testing.T) {
	runTrials(t, map[string]trial{
		"all wrong": {
			classes: []string{"1", "2", "3"},
			truth:   map[string]string{"1/a.png": "1", "2/b.png": "2", "3/c.png": "3"},
			content: "file,prediction\na.png,\nb.png,1\nc.png,2\n",
			change:  func(o *Options) { o.HasClassNames = true },
			want:    "1 0/1 2 0/1 3 0/1",
		},
		"missing-value markers": {
			classes: []string{"007", "NA", "None"},
			truth:   map[string]string{"007/a.png": "1", "NA/b.png": "2", "None/c.png": "3"},
			content: "file,prediction\na.png,007\nb.png,NA\nc.png,None\n",
			change:  func(o *Options) { o.HasClassNames = true },
			want:    "007 1/1 NA 1/1 None 1/1",
		},
		"no answer at all": {
			truth:   map[string]string{"bolt/a.png": "1", "hex_nut/b.png": "2", "screw/c.png": "3"},
			content: "file,prediction\na.png,\nb.png,\nc.png,\n",
			change:  func(o *Options) { o.HasClassNames = true },
			want:    "bolt 0/1 hex_nut 0/1 screw 0/1",
		},
	})
}

func TestARunReadsThePredictionsThatANightReads(t *testing.T) {
	truth := map[string]string{"bolt/a.png": "1", "hex_nut/b.png": "2", "screw/c.png": "3"}
	const want = "bolt 1/1 hex_nut 1/1 screw 0/1"

	runTrials(t, map[string]trial{
		"another heading": {truth: truth, want: want, content: "image,y_pred\na.png,bolt\nb.png,hex_nut\nc.png,bolt\n"},
		"with a confidence": {
			truth: truth, want: want, change: asPush,
			content: "path,predicted_class,conf\na.png,bolt,.6\nb.png,hex_nut,.9\nc.png,bolt,.7\n",
		},
		"printed tensors": {
			truth: truth, want: want, says: "0 is bolt",
			content: "file,pred\na.png,tensor(0)\nb.png,tensor(1)\nc.png,tensor(0)\n",
		},
		"the stated class outranks the scores": {
			truth: truth, want: want,
			content: "file,pred,probs\na.png,bolt,[.1 .2 .7]\nb.png,hex_nut,[.1 .2 .7]\nc.png,bolt,[.1 .2 .7]\n",
		},
		"a table with labels has outcomes": {
			truth: truth, says: "rename: {pred: prediction}",
			content: "file,label,pred\na.png,bolt,bolt\nb.png,hex_nut,hex_nut\nc.png,screw,bolt\n",
		},
		"a repeated image is refused": {
			truth: truth, says: "pred: prediction",
			content: "file,pred\na.png,bolt\na.png,screw\nb.png,hex_nut\nc.png,bolt\n",
		},
	})
}
