package idgen

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Metrics returns the metrics of all open generators and sequences in the OpenMetrics text format.
// It never waits for a server, and omits generators for tests.
//
// If IDGEN_METRICS is 1 or true when a generator is opened, its calls are also counted and timed.
func Metrics() string {
	out := exposition{isOpenMetrics: true}
	return out.ofProcess()
}

// PrometheusMetrics returns the same metrics as [Metrics] in Prometheus' own text format, which
// client_golang can parse. Its content type is "text/plain; version=0.0.4".
func PrometheusMetrics() string {
	var out exposition
	return out.ofProcess()
}

func (e *exposition) ofProcess() string {
	meters := generatorMeters.sorted()
	for _, m := range meters {
		m.export(e)
	}
	exportFailedOpens(e, meters)
	exportSequences(e)
	return e.String()
}

// labelled gives each of several subjects with one name its own label: orders, orders#2 and so on.
type labelled[T any] struct {
	mutex    sync.Mutex
	subjects map[string]numbered[T]

	// searchFrom has the number at which the search for a name's free label starts. All lower numbers are taken.
	searchFrom map[string]int
}

// numbered is a subject with the parts of its label. Numbers count from 1.
type numbered[T any] struct {
	subject T
	name    string
	number  int
}

// add creates a subject with the lowest free label.
func (l *labelled[T]) add(name string, create func(label string) T) T {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.subjects == nil {
		l.subjects = map[string]numbered[T]{}
		l.searchFrom = map[string]int{}
	}

	for number := max(l.searchFrom[name], 1); ; number++ {
		label := name
		if number > 1 {
			label += "#" + strconv.Itoa(number)
		}
		if _, isTaken := l.subjects[label]; isTaken {
			continue
		}

		subject := create(label)
		l.subjects[label] = numbered[T]{subject: subject, name: name, number: number}
		l.searchFrom[name] = number + 1
		return subject
	}
}

func (l *labelled[T]) remove(label string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	removed := l.subjects[label]
	delete(l.subjects, label)

	if removed.number == 1 {
		delete(l.searchFrom, removed.name)
	} else if removed.number < l.searchFrom[removed.name] {
		l.searchFrom[removed.name] = removed.number
	}
}

func (l *labelled[T]) sorted() (subjects []T) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	var labels []string
	for label := range l.subjects {
		labels = append(labels, label)
	}
	slices.Sort(labels)

	for _, label := range labels {
		subjects = append(subjects, l.subjects[label].subject)
	}
	return subjects
}

// exposition collects samples, and keeps those of a metric together, as the format demands.
type exposition struct {
	isOpenMetrics bool
	families      []*family
}

type family struct {
	name string
	text strings.Builder
}

func (e *exposition) family(name, kind, help string) *family {
	for _, f := range e.families {
		if f.name == name {
			return f
		}
	}
	f := &family{name: name}
	fmt.Fprintf(&f.text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
	e.families = append(e.families, f)
	return f
}

func (f *family) sample(suffix, labels string, value float64) {
	if labels != "" {
		labels = "{" + labels + "}"
	}
	fmt.Fprintf(&f.text, "%s%s%s %s\n", f.name, suffix, labels, strconv.FormatFloat(value, 'f', -1, 64))
}

func (e *exposition) gauge(name, labels string, value float64, help string) {
	e.family(name, "gauge", help).sample("", labels, value)
}

func (e *exposition) counter(name, labels string, count uint64, help string) {
	if e.isOpenMetrics {
		e.family(strings.TrimSuffix(name, "_total"), "counter", help).sample("_total", labels, float64(count))
	} else {
		e.family(name, "counter", help).sample("", labels, float64(count))
	}
}

func (e *exposition) String() string {
	var text strings.Builder
	for _, f := range e.families {
		text.WriteString(f.text.String())
	}
	if e.isOpenMetrics {
		text.WriteString("# EOF\n")
	}
	return text.String()
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func labelPair(name, value string) string { return name + `="` + labelEscapes.Replace(value) + `"` }

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
