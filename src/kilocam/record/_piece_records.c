/* The usual case of `ActiveFile._add` and `ActiveFile._index` of write/active_file.py: a piece that
 * is not encrypted, in a file that has its session. Also `_summarise` of index.py.
 *
 * The Python methods are the reference. Change both together:
 * tests/property/record/test_compiled_records.py compares the files that they write.
 *
 * The first two stop before the first item that is unusual or causes an error. The Python method
 * takes that one, and raises the error again. docs/reference/log-format.md has the bytes.
 */
#define Py_LIMITED_API 0x030B0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

typedef long long Int;

#define MAX_TIME (1LL << 61) /* the sum of two times does not overflow */
enum { KIND_PIECE = 1, KIND_SESSION = 2 };
enum { LEAF_AT = 116, LEAF_BYTES = 32, CRC_BYTES = 4, HEADER_MIN = 156, HEADER_MAX = 666 };
enum { ENTRY_BYTES = 56, FLAG_STILL = 16 };
enum { /* the fields of a Piece */
    SESSION = 2, WALL_US, DURATION_US, MEDIA_TS, KEY_OFFSET, KEY_US, FLAGS, PACKETS, FRAMES,
    COMPLEXITY, SAMPLED, PAYLOAD,
};
enum { /* the fields of an IndexEntry */
    ENTRY_SEQUENCE = 1, ENTRY_WALL_US, ENTRY_DURATION_US, ENTRY_FLAGS = 7, ENTRY_KIND,
    ENTRY_FIELDS,
};

typedef struct { /* a number of a tuple, its bytes in a record, and the values that fit */
    int index, at, bytes;
    Int least, most;
} Field;

static const Field header_fields[] = {
    {FLAGS, 12, 4, 0, UINT32_MAX},           {WALL_US, 40, 8, INT64_MIN, INT64_MAX},
    {DURATION_US, 48, 8, 0, INT64_MAX},      {MEDIA_TS, 56, 8, INT64_MIN, INT64_MAX},
    {KEY_US, 64, 8, INT64_MIN, INT64_MAX},   {KEY_OFFSET, 72, 4, INT32_MIN, INT32_MAX},
    {PACKETS, 76, 4, 0, UINT32_MAX},         {FRAMES, 80, 4, 0, UINT32_MAX},
    {SAMPLED, 84, 4, 0, UINT32_MAX},
};
enum { HEADER_FIELDS = 9, PAYLOAD_LENGTH_AT = 8, SEQUENCE_AT = 16, COMPLEXITY_AT = 88 };

static const Field entry_fields[ENTRY_FIELDS] = {
    {0, 0, 8, 0, INT64_MAX},  {1, 8, 8, 0, INT64_MAX},          {2, 16, 8, -MAX_TIME, MAX_TIME},
    {3, 24, 8, 0, MAX_TIME},  {4, 32, 8, INT64_MIN, INT64_MAX}, {5, 40, 8, 0, INT64_MAX},
    {6, 48, 4, 0, UINT32_MAX}, {7, 52, 2, 0, UINT16_MAX},       {8, 54, 1, 0, UINT8_MAX},
};

/* ---- Python objects. After an exception the helpers do nothing. ---- */

#define NAMES(X) \
    X(_entries) X(blank_header) X(camera) X(digest) X(first_sequence) X(first_us) X(key) \
    X(last_sequence) X(last_us) X(packed) X(sequence) X(stored_us) X(value)
#define DECLARE(name) PyObject *name;
static struct { NAMES(DECLARE) } names;

static PyObject *get(PyObject *object, PyObject *name) {
    return PyErr_Occurred() ? NULL : PyObject_GetAttr(object, name);
}

/* Releases the reference to `value`. */
static Int to_int(PyObject *value) {
    Int number = value ? PyLong_AsLongLong(value) : 0;
    Py_XDECREF(value);
    return number;
}

static void set_int(PyObject *object, PyObject *name, Int number) {
    PyObject *value = PyErr_Occurred() ? NULL : PyLong_FromLongLong(number);
    if (value) PyObject_SetAttr(object, name, value);
    Py_XDECREF(value);
}

static void put(uint8_t *to, int bytes, uint64_t value) {
    for (int i = 0; i < bytes; i++) to[i] = value >> 8 * i;
}

/* Pack numbers of a tuple, and copy them to `numbers`; false if one does not fit. */
static bool put_fields(uint8_t *to, PyObject *tuple, const Field *fields, int count, Int *numbers) {
    for (int i = 0; i < count; i++) {
        PyObject *value = PyTuple_GetItem(tuple, fields[i].index);
        numbers[i] = value ? PyLong_AsLongLong(value) : -1;
        if (numbers[i] == -1 && PyErr_Occurred()) return false;
        if (numbers[i] < fields[i].least || numbers[i] > fields[i].most) return false;
        put(to + fields[i].at, fields[i].bytes, numbers[i]);
    }
    return true;
}

/* ---- Headers ---- */

typedef struct { /* the arguments of `pack_pieces` */
    PyObject *piece_type, *blake3, *crc32, *file_sessions, *batch_sessions, *buffers, *entries;
    Int offset;
} Batch;

static bool has_session(const Batch *b, PyObject *camera, PyObject *piece) {
    PyObject *stored = PyDict_GetItem(b->batch_sessions, camera);
    if (!stored) stored = PyDict_GetItem(b->file_sessions, camera);
    return stored && PyObject_RichCompareBool(stored, PyTuple_GetItem(piece, SESSION), Py_EQ) == 1;
}

static bool put_leaf(const Batch *b, uint8_t *to, PyObject *payload) {
    PyObject *hasher = PyObject_CallFunctionObjArgs(b->blake3, payload, NULL);
    PyObject *leaf = hasher ? PyObject_CallMethodObjArgs(hasher, names.digest, NULL) : NULL;
    bool is_valid = leaf && PyBytes_Size(leaf) == LEAF_BYTES;
    if (is_valid) memcpy(to, PyBytes_AsString(leaf), LEAF_BYTES);
    Py_XDECREF(leaf);
    Py_XDECREF(hasher);
    return is_valid;
}

/* `pack_piece` of format.py: fills in a copy of the session's blank header. NULL if unusual. */
static PyObject *new_header(const Batch *b, PyObject *blank, Int sequence, PyObject *piece) {
    PyObject *payload = PyTuple_GetItem(piece, PAYLOAD);
    Py_ssize_t length = PyBytes_Size(blank), payload_length = PyBytes_Size(payload);
    double complexity = PyFloat_AsDouble(PyTuple_GetItem(piece, COMPLEXITY));
    if (PyErr_Occurred() || length < HEADER_MIN || length > HEADER_MAX || sequence < 0 ||
        (uint64_t)payload_length > UINT32_MAX)
        return NULL;
    uint8_t header[HEADER_MAX];
    Int numbers[HEADER_FIELDS];
    uint64_t complexity_bits;
    memcpy(header, PyBytes_AsString(blank), length);
    memcpy(&complexity_bits, &complexity, sizeof complexity);
    put(header + PAYLOAD_LENGTH_AT, 4, payload_length);
    put(header + SEQUENCE_AT, 8, sequence);
    put(header + COMPLEXITY_AT, 8, complexity_bits);
    if (!put_fields(header, piece, header_fields, HEADER_FIELDS, numbers) ||
        !put_leaf(b, header + LEAF_AT, payload))
        return NULL;
    Int crc = to_int(PyObject_CallFunction(b->crc32, "y#", header, length - CRC_BYTES));
    put(header + length - CRC_BYTES, CRC_BYTES, crc);
    return PyErr_Occurred() ? NULL : PyBytes_FromStringAndSize((char *)header, length);
}

/* Add header, payload and index entry to the batch: all of them, or none. */
static bool add_to_batch(Batch *b, PyObject *camera, PyObject *sequence, PyObject *piece,
                         PyObject *header) {
    PyObject *payload = PyTuple_GetItem(piece, PAYLOAD);
    Int length = PyBytes_Size(header) + PyBytes_Size(payload);
    PyObject *entry = Py_BuildValue(
        "O(LOOOOOLOi)", camera, b->offset, sequence, PyTuple_GetItem(piece, WALL_US),
        PyTuple_GetItem(piece, DURATION_US), PyTuple_GetItem(piece, KEY_US),
        PyTuple_GetItem(piece, SESSION), length, PyTuple_GetItem(piece, FLAGS), KIND_PIECE);
    Py_ssize_t count = PyList_Size(b->buffers);
    bool is_added = entry && !PyList_Append(b->buffers, header) &&
                    !PyList_Append(b->buffers, payload) && !PyList_Append(b->entries, entry);
    if (is_added) b->offset += length;
    else PyList_SetSlice(b->buffers, count, count + 2, NULL);
    Py_XDECREF(entry);
    return is_added;
}

static bool pack_record(Batch *b, PyObject *record) {
    PyObject *piece = get(record, names.value), *camera = get(record, names.camera);
    bool is_usual = camera && Py_IS_TYPE(piece, (PyTypeObject *)b->piece_type) &&
                    PyTuple_Size(piece) > PAYLOAD && has_session(b, camera, piece);
    if (is_usual) {
        PyObject *sequence = get(record, names.sequence), *packed = get(record, names.packed);
        PyObject *blank = get(packed, names.blank_header);
        PyObject *header = blank ? new_header(b, blank, PyLong_AsLongLong(sequence), piece) : NULL;
        is_usual = header && add_to_batch(b, camera, sequence, piece, header);
        Py_XDECREF(header);
        Py_XDECREF(blank);
        Py_XDECREF(packed);
        Py_XDECREF(sequence);
    }
    Py_XDECREF(camera);
    Py_XDECREF(piece);
    return is_usual;
}

static PyObject *pack_pieces(PyObject *Py_UNUSED(module), PyObject *arguments) {
    Batch b;
    PyObject *records;
    Py_ssize_t at;
    if (!PyArg_ParseTuple(arguments, "O!OOO!O!O!O!O!nL", &PyType_Type, &b.piece_type, &b.blake3,
                          &b.crc32, &PyDict_Type, &b.file_sessions, &PyDict_Type, &b.batch_sessions,
                          &PyList_Type, &b.buffers, &PyList_Type, &b.entries, &PyList_Type, &records,
                          &at, &b.offset))
        return NULL;
    while (0 <= at && at < PyList_Size(records) && pack_record(&b, PyList_GetItem(records, at)))
        at++;
    PyErr_Clear();
    return Py_BuildValue("nL", at, b.offset);
}

/* ---- The index ---- */

typedef struct { /* IndexBuilder */
    PyObject *entries;
    Int first_sequence, last_sequence, first_us, last_us;
} Index;

/* Append to the bytearray of a camera. A camera's first entry in a file is unusual. */
static bool append_entry(const Index *index, PyObject *camera, const uint8_t *entry) {
    PyObject *key = get(camera, names.key);
    PyObject *data = key ? PyDict_GetItem(index->entries, key) : NULL;
    Py_XDECREF(key);
    if (!data || !PyByteArray_Check(data)) return false;
    Py_ssize_t size = PyByteArray_Size(data);
    if (PyByteArray_Resize(data, size + ENTRY_BYTES) < 0) return false;
    memcpy(PyByteArray_AsString(data) + size, entry, ENTRY_BYTES);
    return true;
}

/* `IndexBuilder.add`, and the camera's `stored_us`. */
static bool index_record(Index *index, PyObject *item) {
    PyObject *camera = PyTuple_GetItem(item, 0), *fields = PyTuple_GetItem(item, 1);
    uint8_t entry[ENTRY_BYTES] = {0};
    Int numbers[ENTRY_FIELDS];
    if (!fields || !put_fields(entry, fields, entry_fields, ENTRY_FIELDS, numbers)) return false;
    Int sequence = numbers[ENTRY_SEQUENCE], wall_us = numbers[ENTRY_WALL_US];
    Int end_us = wall_us + numbers[ENTRY_DURATION_US];
    if (end_us > to_int(get(camera, names.stored_us))) set_int(camera, names.stored_us, end_us);
    if (!append_entry(index, camera, entry)) return false;
    if (sequence > index->last_sequence) index->last_sequence = sequence;
    if (!index->first_sequence || sequence < index->first_sequence) index->first_sequence = sequence;
    if (numbers[ENTRY_KIND] == KIND_SESSION) return true;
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
    if (!PyErr_Occurred())
        while (0 <= at && at < PyList_Size(items) && index_record(&index, PyList_GetItem(items, at)))
            at++;
    PyErr_Clear();
    Py_XDECREF(index.entries);
    if (at > start) {
        set_int(builder, names.first_sequence, index.first_sequence);
        set_int(builder, names.last_sequence, index.last_sequence);
        set_int(builder, names.first_us, index.first_us);
        set_int(builder, names.last_us, index.last_us);
    }
    return PyErr_Occurred() ? NULL : PyLong_FromSsize_t(at);
}

static Int entry_number(const uint8_t *entry, int index) {
    uint64_t value = 0;
    const Field *field = &entry_fields[index];
    for (int i = field->bytes; i--;) value = value << 8 | entry[field->at + i];
    return value;
}

/* None for unusual entries: only sessions, or times that could overflow. */
static PyObject *summarise(PyObject *Py_UNUSED(module), PyObject *arguments) {
    const uint8_t *entry;
    Py_ssize_t left;
    Int tolerance_us, first = 0, last = 0;
    bool is_whole = true, has_time = false;
    if (!PyArg_ParseTuple(arguments, "y#L", &entry, &left, &tolerance_us)) return NULL;
    for (; left >= ENTRY_BYTES; left -= ENTRY_BYTES, entry += ENTRY_BYTES) {
        Int start = entry_number(entry, ENTRY_WALL_US), kind = entry_number(entry, ENTRY_KIND);
        Int duration = entry_number(entry, ENTRY_DURATION_US);
        if (kind == KIND_SESSION) continue;
        if (start < 0 || start > MAX_TIME || duration < 0 || duration > MAX_TIME) Py_RETURN_NONE;
        if (!has_time) first = last = start, has_time = true;
        if (kind != KIND_PIECE || entry_number(entry, ENTRY_FLAGS) & FLAG_STILL ||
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
    {"pack_pieces", pack_pieces, METH_VARARGS, NULL},
    {"index_records", index_records, METH_VARARGS, NULL},
    {"summarise", summarise, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_piece_records", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__piece_records(void) {
#define INTERN(name) if (!(names.name = PyUnicode_InternFromString(#name))) return NULL;
    NAMES(INTERN)
    PyObject *module = PyModule_Create(&definition);
    /* hatch_build.py defines SOURCE_CRC. */
    if (module && PyModule_AddIntConstant(module, "SOURCE_CRC", SOURCE_CRC) < 0) Py_CLEAR(module);
    return module;
}
