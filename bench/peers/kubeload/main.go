// Kubeload sends what Kubernetes' API servers send to their store, and checks the responses. bench/kubernetes runs it.
//
//	kubeload load SETTINGS     reads commands, and prints a sample each second
//	kubeload probe SETTINGS    writes and watches one small key
//
// Settings, commands and output are JSON. It exits with code 1 if the store loses a write or a watch event.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
)

type settings struct {
	Endpoints                   []string
	Authority, Certificate, Key string
	Templates                   string
	Servers                     int
	// Objects has the number of objects of each watched resource. A resource with none only has connections and watches.
	Objects        map[string]int
	Incompressible bool
}

type command struct {
	Name     string
	History  int64              // preload: bytes of old versions
	Rates    map[string]float64 // offer: requests per second, by kind
	Server   int                // list
	Revision int64              // compact
}

// ballast makes garbage collections rare while the heap is small. Its pages are never touched.
var ballast []byte

func main() {
	if len(os.Args) != 3 {
		exitOn(fmt.Errorf("usage: kubeload load|probe SETTINGS"))
	}
	var chosen settings
	exitOn(json.Unmarshal([]byte(os.Args[2]), &chosen))
	if os.Args[1] == "probe" {
		runtime.GOMAXPROCS(1)
		probe(connect(chosen))
	}
	// Idle threads of Go's scheduler spin, and would take CPU from the members.
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(max(1, runtime.NumCPU()/2))
	}
	ballast = make([]byte, 64<<20)
	debug.SetGCPercent(300)

	plane := newControlPlane(chosen)
	go plane.printSamples()
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var next command
		exitOn(input.Decode(&next))
		plane.execute(next)
		emit("done", fields{"name": next.Name})
	}
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubeload:", err)
		os.Exit(1)
	}
}
