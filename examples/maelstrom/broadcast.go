// An acknowledged, retrying broadcast with goroutines. It knows nothing of Seedbed.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"math/rand"
	"os"
	"sync"
	"time"
)

const retryAfter = time.Second

type body struct {
	Type      string              `json:"type"`
	MsgID     int                 `json:"msg_id"`
	InReplyTo int                 `json:"in_reply_to"`
	Message   int                 `json:"message"`
	Topology  map[string][]string `json:"topology"`
}

type envelope struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

type node struct {
	mutex      sync.Mutex
	me         string
	neighbours []string
	seen       map[int]bool
	lastID     int
	waiting    map[int]chan bool
}

// send needs the mutex.
func (n *node) send(dest string, fields map[string]any) {
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"src": n.me, "dest": dest, "body": fields}); err != nil {
		log.Fatal(err)
	}
}

// deliver sends a message until the neighbour acknowledges it.
func (n *node) deliver(neighbour string, message int) {
	acknowledged := make(chan bool, 1)
	n.mutex.Lock()
	n.lastID++
	id := n.lastID
	n.waiting[id] = acknowledged
	n.mutex.Unlock()
	for {
		n.mutex.Lock()
		n.send(neighbour, map[string]any{"type": "broadcast", "message": message, "msg_id": id})
		n.mutex.Unlock()
		select {
		case <-acknowledged:
			return
		case <-time.After(retryAfter + time.Duration(rand.Int63n(int64(retryAfter/10)))):
		}
	}
}

func (n *node) handle(request envelope) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	reply := map[string]any{"type": request.Body.Type + "_ok", "in_reply_to": request.Body.MsgID}
	switch request.Body.Type {
	case "init":
		n.me = request.Dest
	case "topology":
		n.neighbours = request.Body.Topology[n.me]
	case "read":
		messages := []int{}
		for message := range n.seen {
			messages = append(messages, message)
		}
		reply["messages"] = messages
	case "broadcast":
		for _, neighbour := range n.neighbours {
			if neighbour != request.Src && !n.seen[request.Body.Message] {
				go n.deliver(neighbour, request.Body.Message)
			}
		}
		n.seen[request.Body.Message] = true
	case "broadcast_ok":
		if acknowledged, isWaiting := n.waiting[request.Body.InReplyTo]; isWaiting {
			delete(n.waiting, request.Body.InReplyTo)
			acknowledged <- true
		}
		return
	}
	n.send(request.Src, reply)
}

func main() {
	n := &node{seen: map[int]bool{}, waiting: map[int]chan bool{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request envelope
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		go n.handle(request)
	}
}
