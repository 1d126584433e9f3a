package view

import (
	"cmp"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// Advice is an entry of the catalogue in one language.
type Advice struct {
	Language texts.Language `json:"language"`
	Risk     texts.Risk     `json:"risk"`
	Title    string         `json:"title"`
	Means    string         `json:"means"`
	Steps    []string       `json:"steps"`
	Wait     string         `json:"wait"`
}

// OfAdvice converts the entry for a task.
func OfAdvice(t pgstore.Task, lang texts.Language) Advice {
	e := texts.Kind(t.Kind, t.About())
	v := Advice{Language: cmp.Or(lang, texts.English), Risk: e.Risk, Title: e.Title.In(lang), Means: e.Means.In(lang), Wait: e.Wait.In(lang)}
	for _, step := range e.Steps {
		v.Steps = append(v.Steps, step.In(lang))
	}
	return v
}
