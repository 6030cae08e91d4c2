/* The usual case of `ActiveFile._add` and `ActiveFile._index` of write/active_file.py: a piece that
 * is not encrypted. Also `_summarise` of index.py.
 *
 * The event loop drafts the header while the numbers of a piece are still in the CPU's cache.
 * The writer thread adds the hashes, and copies the index entry from the header.
 *
 * The Python methods are the reference. Change both together:
 * tests/property/recording/log/test_compiled_records.py compares the files that they write.
 * docs/reference/log-format.md has the bytes.
 */
#include "../../core/compiled.h"

#define MAX_TIME (1LL << 61) /* the sum of two times does not overflow */
#define MAX_PAYLOAD_BYTES (1 << 30)
enum { KIND_PIECE = 1, KIND_SESSION = 2, FLAG_STILL = 16 };
enum { LEAF_BYTES = 32, CRC_BYTES = 4, HEADER_MIN = 156, HEADER_MAX = 666, ENTRY_BYTES = 56 };
enum { /* the fields of a Piece */
    SESSION = 2, WALL_US, DURATION_US, MEDIA_TS, KEY_OFFSET, KEY_US, FLAGS, PACKETS, FRAMES,
    COMPLEXITY, SAMPLED, PAYLOAD,
};
enum { DRAFT_CAMERA, DRAFT_PACKED, DRAFT_SEQUENCE, DRAFT_HEADER, DRAFT_PAYLOAD, DRAFT_FIELDS };
enum { /* offsets in a header */
    KIND_AT = 5, PAYLOAD_LENGTH_AT = 8, FLAGS_AT = 12, SEQUENCE_AT = 16, SESSION_AT = 32,
    WALL_AT = 40, DURATION_AT = 48, KEY_AT = 64, COMPLEXITY_AT = 88, LEAF_AT = 116,
};
enum { /* offsets in an index entry */
    ENTRY_SEQUENCE = 8, ENTRY_WALL_US = 16, ENTRY_DURATION_US = 24, ENTRY_KEY_US = 32,
    ENTRY_SESSION = 40, ENTRY_LENGTH = 48, ENTRY_FLAGS = 52, ENTRY_KIND = 54,
};

static const struct { /* a number of a Piece, its bytes in a header, and the usual values */
    int index, at, bytes;
    Int least, most;
} header_fields[] = {
    {FLAGS, FLAGS_AT, 4, 0, UINT16_MAX},         {WALL_US, WALL_AT, 8, -MAX_TIME, MAX_TIME},
    {DURATION_US, DURATION_AT, 8, 0, MAX_TIME},  {MEDIA_TS, 56, 8, INT64_MIN, INT64_MAX},
    {KEY_US, KEY_AT, 8, INT64_MIN, INT64_MAX},   {KEY_OFFSET, 72, 4, INT32_MIN, INT32_MAX},
    {PACKETS, 76, 4, 0, UINT32_MAX},             {FRAMES, 80, 4, 0, UINT32_MAX},
    {SAMPLED, 84, 4, 0, UINT32_MAX},
};

#define NAMES(X) \
    X(_entries) X(blank_header) X(digest) X(first_sequence) X(first_us) X(key) X(last_sequence) \
    X(last_us) X(payload) X(session_header) X(stored_us)
static struct { NAMES(DECLARE) } names;

static void set_int(PyObject *object, PyObject *name, Int number) {
    PyObject *value = PyErr_Occurred() ? NULL : PyLong_FromLongLong(number);
    if (value) PyObject_SetAttr(object, name, value);
    Py_XDECREF(value);
}

static void put(uint8_t *to, int bytes, uint64_t value) {
    for (int i = 0; i < bytes; i++) to[i] = value >> 8 * i;
}

static Int number_at(const uint8_t *from, int bytes) {
    uint64_t value = 0;
    while (bytes--) value = value << 8 | from[bytes];
    return value;
}

/* ---- Headers ---- */

typedef struct {
    Py_ssize_t length;
    uint8_t bytes[HEADER_MAX];
} Header;

static bool copy_header(Header *h, PyObject *from) {
    h->length = from ? PyBytes_Size(from) : -1;
    if (h->length >= HEADER_MIN && h->length <= HEADER_MAX)
        return memcpy(h->bytes, PyBytes_AsString(from), h->length);
    if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "a header has a wrong length");
    return false;
}

static PyObject *header_bytes(const Header *h) {
    return PyErr_Occurred() ? NULL : PyBytes_FromStringAndSize((const char *)h->bytes, h->length);
}

/* `pack_piece` of format.py without the hashes; false for an unusual piece. */
static bool put_piece(Header *h, Int sequence, PyObject *piece) {
    Py_ssize_t payload_length = PyBytes_Size(PyTuple_GetItem(piece, PAYLOAD));
    double complexity = PyFloat_AsDouble(PyTuple_GetItem(piece, COMPLEXITY));
    uint64_t complexity_bits;
    memcpy(&complexity_bits, &complexity, sizeof complexity);
    put(h->bytes + PAYLOAD_LENGTH_AT, 4, payload_length);
    put(h->bytes + SEQUENCE_AT, 8, sequence);
    put(h->bytes + COMPLEXITY_AT, 8, complexity_bits);
    for (size_t i = 0; i < sizeof header_fields / sizeof *header_fields; i++) {
        Int number = PyLong_AsLongLong(PyTuple_GetItem(piece, header_fields[i].index));
        if (number < header_fields[i].least || number > header_fields[i].most) return false;
        put(h->bytes + header_fields[i].at, header_fields[i].bytes, number);
    }
    return !PyErr_Occurred() && sequence >= 0 && payload_length <= MAX_PAYLOAD_BYTES;
}

static PyObject *draft_piece(PyObject *Py_UNUSED(module), PyObject *const *given, Py_ssize_t count) {
    if (count != 5 || !is_tuple_type(given[0]) || PyTuple_Size(given[4]) <= PAYLOAD)
        return PyErr_Format(PyExc_TypeError, "draft_piece has wrong arguments");
    PyObject *camera = given[1], *packed = given[2], *sequence = given[3], *piece = given[4];
    PyObject *blank = get(packed, names.blank_header);
    Header h;
    bool is_usual = copy_header(&h, blank) && put_piece(&h, PyLong_AsLongLong(sequence), piece);
    Py_XDECREF(blank);
    if (!is_usual) {
        PyErr_Clear(); /* the Python method raises it again */
        Py_RETURN_NONE;
    }
    PyObject *fields[DRAFT_FIELDS] = {
        Py_NewRef(camera), Py_NewRef(packed), Py_NewRef(sequence), header_bytes(&h),
        Py_NewRef(PyTuple_GetItem(piece, PAYLOAD)),
    };
    return new_named_tuple(given[0], fields, DRAFT_FIELDS);
}

/* ---- A batch ---- */

typedef struct { /* the arguments of `add_drafts` */
    PyObject *draft_type, *blake3, *crc32, *file_sessions, *batch_sessions, *buffers, *entries;
    Int offset;
} Batch;

static void append(PyObject *list, PyObject *item) {
    if (!PyErr_Occurred()) PyList_Append(list, item);
}

static void put_leaf(const Batch *b, Header *h, PyObject *payload) {
    PyObject *hasher = PyObject_CallFunctionObjArgs(b->blake3, payload, NULL);
    PyObject *leaf = hasher ? PyObject_CallMethodObjArgs(hasher, names.digest, NULL) : NULL;
    if (leaf && PyBytes_Size(leaf) == LEAF_BYTES)
        memcpy(h->bytes + LEAF_AT, PyBytes_AsString(leaf), LEAF_BYTES);
    else if (leaf) PyErr_SetString(PyExc_ValueError, "a hash has a wrong length");
    Py_XDECREF(leaf);
    Py_XDECREF(hasher);
}

/* `entry_of` of index.py, packed. */
static void put_entry(uint8_t *entry, const Header *h, Int offset, Int length) {
    put(entry, 8, offset);
    memcpy(entry + ENTRY_SEQUENCE, h->bytes + SEQUENCE_AT, 8);
    memcpy(entry + ENTRY_WALL_US, h->bytes + WALL_AT, 8);
    memcpy(entry + ENTRY_DURATION_US, h->bytes + DURATION_AT, 8);
    memcpy(entry + ENTRY_KEY_US, h->bytes + KEY_AT, 8);
    memcpy(entry + ENTRY_SESSION, h->bytes + SESSION_AT, 8);
    put(entry + ENTRY_LENGTH, 4, length);
    memcpy(entry + ENTRY_FLAGS, h->bytes + FLAGS_AT, 2);
    put(entry + ENTRY_KIND, 2, h->bytes[KIND_AT]);
}

/* Add the checksum to a header, and the record with its index entry to the batch. */
static void add_record(Batch *b, PyObject *camera, Header *h, PyObject *payload) {
    if (PyErr_Occurred()) return;
    Py_ssize_t end = h->length - CRC_BYTES;
    put(h->bytes + end, CRC_BYTES, to_int(PyObject_CallFunction(b->crc32, "y#", h->bytes, end)));
    Int length = h->length + number_at(h->bytes + PAYLOAD_LENGTH_AT, 4);
    uint8_t entry[ENTRY_BYTES];
    put_entry(entry, h, b->offset, length);
    b->offset += length;
    PyObject *header = header_bytes(h);
    PyObject *item = header ? Py_BuildValue("Oy#", camera, entry, (Py_ssize_t)ENTRY_BYTES) : NULL;
    append(b->buffers, header);
    append(b->buffers, payload);
    append(b->entries, item);
    Py_XDECREF(item);
    Py_XDECREF(header);
}

/* `_add_session`, unless the file has the session of this piece. */
static void add_session(Batch *b, PyObject *camera, PyObject *packed, const Header *piece) {
    PyObject *stored = PyDict_GetItem(b->batch_sessions, camera);
    if (!stored) stored = PyDict_GetItem(b->file_sessions, camera);
    uint64_t session = number_at(piece->bytes + SESSION_AT, 8);
    if (stored && PyLong_AsUnsignedLongLong(stored) == session) return;
    PyObject *header = get(packed, names.session_header), *payload = get(packed, names.payload);
    PyObject *number = PyLong_FromUnsignedLongLong(session);
    Header h;
    if (number && copy_header(&h, header)) {
        memcpy(h.bytes + SEQUENCE_AT, piece->bytes + SEQUENCE_AT, 8);
        add_record(b, camera, &h, payload);
        add_record(b, camera, &h, payload); /* its copy */
        if (!PyErr_Occurred()) PyDict_SetItem(b->batch_sessions, camera, number);
    }
    Py_XDECREF(number);
    Py_XDECREF(payload);
    Py_XDECREF(header);
}

static void add_draft(Batch *b, PyObject *draft) {
    PyObject *camera = PyTuple_GetItem(draft, DRAFT_CAMERA);
    PyObject *payload = PyTuple_GetItem(draft, DRAFT_PAYLOAD);
    Header h;
    if (!payload || !copy_header(&h, PyTuple_GetItem(draft, DRAFT_HEADER))) return;
    add_session(b, camera, PyTuple_GetItem(draft, DRAFT_PACKED), &h);
    if (!PyErr_Occurred()) put_leaf(b, &h, payload);
    add_record(b, camera, &h, payload);
}

static PyObject *add_drafts(PyObject *Py_UNUSED(module), PyObject *arguments) {
    Batch b;
    PyObject *records;
    Py_ssize_t at;
    if (!PyArg_ParseTuple(arguments, "O!OOO!O!O!O!O!nL", &PyType_Type, &b.draft_type, &b.blake3,
                          &b.crc32, &PyDict_Type, &b.file_sessions, &PyDict_Type, &b.batch_sessions,
                          &PyList_Type, &b.buffers, &PyList_Type, &b.entries, &PyList_Type, &records,
                          &at, &b.offset))
        return NULL;
    for (; 0 <= at && at < PyList_Size(records) && !PyErr_Occurred(); at++) {
        PyObject *record = PyList_GetItem(records, at);
        if (!Py_IS_TYPE(record, (PyTypeObject *)b.draft_type)) break;
        add_draft(&b, record);
    }
    return PyErr_Occurred() ? NULL : Py_BuildValue("nL", at, b.offset);
}

/* ---- The index ---- */

typedef struct { /* IndexBuilder */
    PyObject *entries;
    Int first_sequence, last_sequence, first_us, last_us;
} Index;

/* Append to the bytearray of a camera. */
static void append_entry(const Index *index, PyObject *camera, const uint8_t *entry) {
    PyObject *key = get(camera, names.key);
    PyObject *data = key ? PyDict_GetItem(index->entries, key) : NULL;
    if (data && PyByteArray_Check(data)) {
        Py_ssize_t size = PyByteArray_Size(data);
        if (PyByteArray_Resize(data, size + ENTRY_BYTES) == 0)
            memcpy(PyByteArray_AsString(data) + size, entry, ENTRY_BYTES);
    } else if (key && (data = PyByteArray_FromStringAndSize((const char *)entry, ENTRY_BYTES))) {
        PyDict_SetItem(index->entries, key, data);
        Py_DECREF(data);
    }
    Py_XDECREF(key);
}

static void extend_stored(PyObject *camera, Int end_us) {
    PyObject *stored = get(camera, names.stored_us), *end = PyLong_FromLongLong(end_us);
    if (stored && end && (stored == Py_None || PyObject_RichCompareBool(end, stored, Py_GT) == 1))
        PyObject_SetAttr(camera, names.stored_us, end);
    Py_XDECREF(end);
    Py_XDECREF(stored);
}

/* `IndexBuilder.add`, and the camera's `stored_us`; false for an entry that is not packed. */
static bool index_record(Index *index, PyObject *item) {
    PyObject *camera = PyTuple_GetItem(item, 0), *packed = PyTuple_GetItem(item, 1);
    if (!packed || !PyBytes_Check(packed) || PyBytes_Size(packed) != ENTRY_BYTES) return false;
    const uint8_t *entry = (const uint8_t *)PyBytes_AsString(packed);
    Int sequence = number_at(entry + ENTRY_SEQUENCE, 8), wall_us = number_at(entry + ENTRY_WALL_US, 8);
    Int end_us = wall_us + number_at(entry + ENTRY_DURATION_US, 8);
    append_entry(index, camera, entry);
    extend_stored(camera, end_us);
    if (sequence > index->last_sequence) index->last_sequence = sequence;
    if (!index->first_sequence || sequence < index->first_sequence) index->first_sequence = sequence;
    if (entry[ENTRY_KIND] == KIND_SESSION) return true;
    if (end_us > index->last_us) index->last_us = end_us;
    if (!index->first_us || wall_us < index->first_us) index->first_us = wall_us;
    return true;
}

static PyObject *index_records(PyObject *Py_UNUSED(module), PyObject *arguments) {
    PyObject *builder, *items;
    Py_ssize_t start;
    if (!PyArg_ParseTuple(arguments, "OO!n", &builder, &PyList_Type, &items, &start)) return NULL;
    Index index = {
        .entries = get(builder, names._entries),
        .first_sequence = to_int(get(builder, names.first_sequence)),
        .last_sequence = to_int(get(builder, names.last_sequence)),
        .first_us = to_int(get(builder, names.first_us)),
        .last_us = to_int(get(builder, names.last_us)),
    };
    Py_ssize_t at = start;
    while (!PyErr_Occurred() && 0 <= at && at < PyList_Size(items) &&
           index_record(&index, PyList_GetItem(items, at)))
        at++;
    Py_XDECREF(index.entries);
    if (at > start) {
        set_int(builder, names.first_sequence, index.first_sequence);
        set_int(builder, names.last_sequence, index.last_sequence);
        set_int(builder, names.first_us, index.first_us);
        set_int(builder, names.last_us, index.last_us);
    } else {
        PyErr_Clear(); /* the index has numbers that are too large for C */
    }
    return PyErr_Occurred() ? NULL : PyLong_FromSsize_t(at);
}

/* None for unusual entries: only sessions, or times that could overflow. */
static PyObject *summarise(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *entry;
    Py_ssize_t left;
    Int tolerance_us, first = 0, last = 0;
    bool is_whole = true, has_time = false;
    if (!PyArg_ParseTuple(arguments, "y#L", &entry, &left, &tolerance_us)) return NULL;
    for (; left >= ENTRY_BYTES; left -= ENTRY_BYTES, entry += ENTRY_BYTES) {
        Int start = number_at(entry + ENTRY_WALL_US, 8), kind = entry[ENTRY_KIND];
        Int duration = number_at(entry + ENTRY_DURATION_US, 8);
        if (kind == KIND_SESSION) continue;
        if (start < 0 || start > MAX_TIME || duration < 0 || duration > MAX_TIME) Py_RETURN_NONE;
        if (!has_time) first = last = start, has_time = true;
        if (kind != KIND_PIECE || entry[ENTRY_FLAGS] & FLAG_STILL ||
            start - last > tolerance_us)
            is_whole = false;
        if (start < first) first = start;
        if (start + duration > last) last = start + duration;
    }
    if (!has_time) Py_RETURN_NONE;
    return Py_BuildValue("LLN", first, last, PyBool_FromLong(is_whole));
}

/* ---- The module; _piece_records.pyi describes the arguments ---- */

static PyMethodDef functions[] = {
    FAST_FUNCTION(draft_piece),
    {"add_drafts", add_drafts, METH_VARARGS, NULL},
    {"index_records", index_records, METH_VARARGS, NULL},
    {"summarise", summarise, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_piece_records", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__piece_records(void) {
    NAMES(INTERN)
    return new_module(&definition);
}
