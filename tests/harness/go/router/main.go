// router DEVICE... makes a tun device for each host, and carries IPv4 packets between them. The last byte of a host's address is
// its position in the arguments, from 1.
//
// It prints a line when the devices exist. Each line of its input is a JSON list of settings, which replace those of their
// links. It answers each line with the bytes that each host has sent to each other one, and ends with its input.
package main

import (
	"encoding/json"
	"os"
	"syscall"
	"unsafe"

	"quorate/tests/harness/must"
)

const (
	ipHeaderBytes  = 20
	maxPacketBytes = 1500
)

// openTun returns a file that Go's poller waits for.
func openTun(name string) *os.File {
	descriptor := must.Get(syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK, 0))
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request))); errno != 0 {
		must.Succeed(errno)
	}
	return os.NewFile(uintptr(descriptor), name)
}

// route passes the packets of one host to its links.
func route(device *os.File, links []*link) {
	for {
		packet := make([]byte, maxPacketBytes)
		packet = packet[:must.Get(device.Read(packet))]
		if len(packet) < ipHeaderBytes || packet[0]>>4 != 4 {
			continue
		}
		if host := int(packet[ipHeaderBytes-1]); 1 <= host && host <= len(links) {
			links[host-1].send(packet)
		}
	}
}

func main() {
	var devices []*os.File
	for _, name := range os.Args[1:] {
		devices = append(devices, openTun(name))
	}
	links := make([][]*link, len(devices))
	for from, source := range devices {
		for _, target := range devices {
			links[from] = append(links[from], newLink(target))
		}
		go route(source, links[from])
	}

	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		sent := make([][]int, len(links))
		for from := range links {
			for _, one := range links[from] {
				sent[from] = append(sent[from], one.sentBytes())
			}
		}
		must.Succeed(output.Encode(sent))

		var changes []settings
		if input.Decode(&changes) != nil {
			return
		}
		for _, change := range changes {
			links[change.Source-1][change.Target-1].configure(change)
		}
	}
}
