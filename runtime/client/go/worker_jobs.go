package troupe

import "sync"

// jobCheck holds what a worker without Jobs knows about the jobs that it has got.
type jobCheck struct {
	setFirst, warn sync.Once
	first          string
}

// noteJob warns once when a worker without Jobs gets a second job.
func (w *worker) noteJob(job string) {
	w.jobs.setFirst.Do(func() { w.jobs.first = job })
	if len(w.options.Jobs) > 0 || job == w.jobs.first {
		return
	}
	w.jobs.warn.Do(func() {
		w.client.options.Logf("troupe: a worker without Jobs runs one handler for the jobs %s and %s; "+
			`set its Jobs, or take all jobs on purpose with "*"`, w.jobs.first, job)
	})
}
