/* The usual case of `Player.turn` in player.py, for all players at once: stamp a block, send it.
 *
 * The Python method is the reference. Change both together:
 * tests/property/cameras/simulate/test_compiled_player.py compares them. `_plain_sender.pyi` describes the
 * methods. All of them keep the GIL, so nobody changes a template between stamping and sending.
 */
#include "../../core/compiled.h"

#include <math.h>
#include <sys/socket.h>

enum { MAX_TRACKS = 4, CHANNEL_AT = 1, STAMP_AT = 6, STAMP_END = 16 };

/* The rows of `LoopTables` in compiled_player.py. */
typedef struct { int64_t due_us, first_packet; } Block;
typedef struct { int64_t at, track, ticks; } Packet;

typedef struct { uint64_t origin; uint16_t seq; uint8_t channel; } Track;

/* Consecutive plain blocks of one player. Its row is the number of its socket. */
typedef struct {
    PyObject *tables; /* owns `wires`, `blocks` and `packets`; NULL in a free row */
    PyObject *wires;
    const Block *blocks;
    const Packet *packets;
    Py_ssize_t packet_count, index, until, sent_bytes;
    double loop_due, scale, gather_s;
    int fd, track_count;
    Track tracks[MAX_TRACKS];
} Run;

typedef struct {
    PyObject_HEAD
    Py_ssize_t rows;
    double *dues; /* apart from the runs, because each call reads all of them */
    Run *runs;
} Sender;

static bool fail(const char *message) {
    PyErr_SetString(PyExc_ValueError, message);
    return false;
}

static double due_at(const Run *run, Py_ssize_t index) {
    return run->loop_due + (double)run->blocks[index].due_us * run->scale;
}

/* `Player._stamp`; counts up the sequence numbers in `tracks`. */
static bool stamp(const Run *run, Track *tracks, uint8_t *wire, Py_ssize_t size) {
    const Block *block = &run->blocks[run->index];
    int64_t first = block[0].first_packet, end = block[1].first_packet;
    if (first < 0 || end > run->packet_count) return fail("a block has unknown packets");
    for (int64_t number = first; number < end; number++) {
        const Packet *packet = &run->packets[number];
        if (packet->at < 0 || packet->at > size - STAMP_END || packet->track < 0 ||
            packet->track >= run->track_count)
            return fail("a packet is out of range");
        Track *track = &tracks[packet->track];
        uint8_t *frame = wire + packet->at, *to = frame + STAMP_AT;
        uint64_t moment = track->origin + ((uint64_t)packet->ticks << 32);
        frame[CHANNEL_AT] = track->channel;
        *to++ = (uint8_t)(track->seq >> 8);
        *to++ = (uint8_t)track->seq++;
        for (int shift = 56; shift >= 0; shift -= 8) *to++ = (uint8_t)(moment >> shift);
    }
    return true;
}

static bool append(PyObject *list, PyObject *item) {
    bool done = item && PyList_Append(list, item) == 0;
    Py_XDECREF(item);
    return done;
}

/* Sends the due blocks of one row; false after an exception. */
static bool turn(Sender *self, Py_ssize_t row, double now, double late_s, PyObject *late,
                 PyObject *ended) {
    Run *run = &self->runs[row];
    Py_ssize_t first = run->index, size = 0, sent = 0;
    double first_due = due_at(run, first), due = first_due;
    char *wire = "";
    while (due <= now && run->index < run->until && sent == size) {
        PyObject *template = PyTuple_GetItem(run->wires, run->index);
        if (!template || !PyByteArray_Check(template)) return fail("a template is no bytearray");
        wire = PyByteArray_AsString(template), size = PyByteArray_Size(template);
        Track tracks[MAX_TRACKS];
        memcpy(tracks, run->tracks, sizeof tracks);
        if (!stamp(run, tracks, (uint8_t *)wire, size)) return false;
        bool has_more = run->gather_s > 0 && due_at(run, run->index + 1) <= now;
        int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (has_more ? MSG_MORE : 0);
        sent = size ? send(run->fd, wire, (size_t)size, flags) : 0;
        if (sent < 0) { /* the player tries this block again, and handles the error */
            sent = size = 0;
            break;
        }
        memcpy(run->tracks, tracks, sizeof tracks);
        run->sent_bytes += sent;
        run->index++;
        due = due_at(run, run->index);
    }
    bool has_ended = due <= now || sent < size;
    self->dues[row] = has_ended ? INFINITY : due + run->gather_s;
    if (run->index > first && now - first_due > late_s + run->gather_s &&
        !append(late, Py_BuildValue("nn", row, first)))
        return false;
    return !has_ended || append(ended, Py_BuildValue("ny#", row, wire + sent, size - sent));
}

static PyObject *send_due(Sender *self, PyObject *arguments) {
    double now, late_s;
    if (!PyArg_ParseTuple(arguments, "dd", &now, &late_s)) return NULL;
    PyObject *late = PyList_New(0), *ended = PyList_New(0);
    bool is_ok = late && ended && (isfinite(now) || fail("the time is not finite"));
    for (Py_ssize_t row = 0; is_ok && row < self->rows; row++)
        if (self->dues[row] <= now) is_ok = turn(self, row, now, late_s, late, ended);
    PyObject *both = is_ok ? PyTuple_Pack(2, late, ended) : NULL;
    Py_XDECREF(late);
    Py_XDECREF(ended);
    return both;
}

static bool make_room(Sender *self, Py_ssize_t row) {
    if (row < self->rows) return true;
    size_t rows = 2 * (size_t)row + 1;
    double *dues = PyMem_Realloc(self->dues, rows * sizeof(double));
    if (dues) self->dues = dues;
    Run *runs = dues ? PyMem_Realloc(self->runs, rows * sizeof(Run)) : NULL;
    if (!runs) return PyErr_NoMemory() != NULL;
    for (self->runs = runs; (size_t)self->rows < rows; self->rows++)
        dues[self->rows] = INFINITY, runs[self->rows].tables = NULL;
    return true;
}

static bool read_tables(Run *run) {
    PyObject *blocks, *packets;
    if (!PyArg_ParseTuple(run->tables, "O!SS", &PyTuple_Type, &run->wires, &blocks, &packets))
        return false;
    run->blocks = (const Block *)PyBytes_AsString(blocks);
    run->packets = (const Packet *)PyBytes_AsString(packets);
    run->packet_count = PyBytes_Size(packets) / (Py_ssize_t)sizeof(Packet);
    Py_ssize_t block_count = PyBytes_Size(blocks) / (Py_ssize_t)sizeof(Block);
    return (0 <= run->index && run->index <= run->until && run->until < block_count) ||
           fail("the run is out of range");
}

static bool read_tracks(Run *run, PyObject *tracks) {
    if (PyList_Size(tracks) > MAX_TRACKS) return fail("the run has too many tracks");
    run->track_count = (int)PyList_Size(tracks);
    for (int number = 0; number < run->track_count; number++) {
        Track *track = &run->tracks[number];
        unsigned long long origin;
        PyObject *values = PyList_GetItem(tracks, number);
        if (!values || !PyArg_ParseTuple(values, "bHK", &track->channel, &track->seq, &origin))
            return false;
        track->origin = origin;
    }
    return true;
}

static PyObject *begin(Sender *self, PyObject *arguments) {
    Run run = {0};
    PyObject *tracks;
    if (!PyArg_ParseTuple(arguments, "iO!nnddO!|d", &run.fd, &PyTuple_Type, &run.tables, &run.index,
                          &run.until, &run.loop_due, &run.scale, &PyList_Type, &tracks,
                          &run.gather_s) ||
        !read_tables(&run) || !read_tracks(&run, tracks) ||
        !(run.fd >= 0 || fail("the socket is closed")) || !make_room(self, run.fd) ||
        !(!self->runs[run.fd].tables || fail("the socket already has a run")))
        return NULL;
    Py_INCREF(run.tables);
    self->runs[run.fd] = run;
    self->dues[run.fd] = due_at(&run, run.index) + run.gather_s;
    return Py_NewRef(Py_None);
}

static Run *find_run(Sender *self, PyObject *fd) {
    Py_ssize_t row = PyLong_AsSsize_t(fd);
    if (0 <= row && row < self->rows && self->runs[row].tables) return &self->runs[row];
    fail("the socket has no run");
    return NULL;
}

static PyObject *progress(Sender *self, PyObject *fd) {
    Run *run = find_run(self, fd);
    if (!run) return NULL;
    const Track *tracks = run->tracks;
    Py_ssize_t sent_bytes = run->sent_bytes;
    run->sent_bytes = 0;
    return Py_BuildValue("nn(HHHH)", run->index, sent_bytes, tracks[0].seq, tracks[1].seq,
                         tracks[2].seq, tracks[3].seq);
}

static PyObject *end(Sender *self, PyObject *fd) {
    Run *run = find_run(self, fd);
    if (!run) return NULL;
    self->dues[run->fd] = INFINITY;
    Py_CLEAR(run->tables);
    return Py_NewRef(Py_None);
}

static void free_sender(Sender *self) {
    PyObject *type = (PyObject *)Py_TYPE((PyObject *)self);
    for (Py_ssize_t row = 0; row < self->rows; row++) Py_XDECREF(self->runs[row].tables);
    PyMem_Free(self->dues);
    PyMem_Free(self->runs);
    PyObject_Free(self);
    Py_DECREF(type);
}

static PyMethodDef methods[] = {
    {"begin", (PyCFunction)begin, METH_VARARGS, NULL},
    {"send_due", (PyCFunction)send_due, METH_VARARGS, NULL},
    {"progress", (PyCFunction)progress, METH_O, NULL},
    {"end", (PyCFunction)end, METH_O, NULL},
    {0},
};
static PyType_Slot slots[] = {{Py_tp_methods, methods}, {Py_tp_dealloc, free_sender}, {0}};
static PyType_Spec sender_spec = {
    "kilocam.cameras.simulate._plain_sender.PlainRuns", sizeof(Sender), 0, Py_TPFLAGS_DEFAULT,
    slots,
};
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "_plain_sender", .m_size = -1};

PyMODINIT_FUNC PyInit__plain_sender(void) {
    PyObject *module = new_module(&definition);
    PyObject *type = module ? PyType_FromSpec(&sender_spec) : NULL;
    if (!type || PyModule_AddObjectRef(module, "PlainRuns", type) < 0) Py_CLEAR(module);
    Py_XDECREF(type);
    return module;
}
