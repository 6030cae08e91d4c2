/* Helpers of the compiled modules for Python objects. `compiled.py` loads the modules.
 *
 * After an exception the helpers do nothing and return 0, so callers check only once, at the end.
 */
#define Py_LIMITED_API 0x030E0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <structmember.h>

typedef long long Int;

/* A module lists its attribute names in a macro, and has them as strings in a struct `names`. */
#define DECLARE(name) PyObject *name;
#define INTERN(name) if (!(names.name = PyUnicode_InternFromString(#name))) return NULL;

/* Numbers of a C struct as attributes, without and with an underscore. */
#define PUBLIC(type, name) {#name, T_LONGLONG, offsetof(type, name)}
#define PRIVATE(type, name) {"_" #name, T_LONGLONG, offsetof(type, name)}

#define FAST_FUNCTION(name) {#name, (PyCFunction)(void (*)(void))name, METH_FASTCALL, NULL}

static inline PyObject *get(PyObject *object, PyObject *name) {
    return PyErr_Occurred() ? NULL : PyObject_GetAttr(object, name);
}

/* Releases the reference to `value`. */
static inline Int to_int(PyObject *value) {
    Int number = value ? PyLong_AsLongLong(value) : 0;
    Py_XDECREF(value);
    return PyErr_Occurred() ? 0 : number;
}

/* Call a method that returns a number, a bool or None (0); `format` describes its arguments. */
static inline Int call(PyObject *object, PyObject *name, const char *format, ...) {
    PyObject *method = get(object, name);
    if (!method) return 0;
    va_list values;
    va_start(values, format);
    PyObject *arguments = Py_VaBuildValue(format, values);
    va_end(values);
    PyObject *result = arguments ? PyObject_CallObject(method, arguments) : NULL;
    Py_XDECREF(arguments);
    Py_DECREF(method);
    if (result == Py_None) Py_CLEAR(result);
    return to_int(result);
}

/* `tuple.__new__(type, fields)`, as the constructor of a named tuple is Python code.
 * Releases the references to the fields, of which some are NULL after an exception. */
static inline PyObject *new_named_tuple(PyObject *type, PyObject **fields, int count) {
    PyObject *values = PyErr_Occurred() ? NULL : PyTuple_New(count);
    for (int i = 0; i < count; i++) {
        if (values) PyTuple_SetItem(values, i, fields[i]);
        else Py_XDECREF(fields[i]);
    }
    PyObject *arguments = values ? PyTuple_Pack(1, values) : NULL;
    newfunc new_tuple = (newfunc)PyType_GetSlot(&PyTuple_Type, Py_tp_new);
    PyObject *made = arguments ? new_tuple((PyTypeObject *)type, arguments, NULL) : NULL;
    Py_XDECREF(arguments);
    Py_XDECREF(values);
    return made;
}

static inline bool is_tuple_type(PyObject *type) {
    return PyType_Check(type) && PyType_IsSubtype((PyTypeObject *)type, &PyTuple_Type);
}

/* Add a base class whose attributes are numbers in a C struct; see `shared_with` in compiled.py. */
static inline PyTypeObject *add_type(PyObject *module, const char *name, int size,
                                     PyMemberDef *members) {
    PyType_Slot slots[] = {{Py_tp_members, members}, {0}};
    PyType_Spec spec = {name, size, 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, slots};
    PyTypeObject *type = PyErr_Occurred() ? NULL : (PyTypeObject *)PyType_FromSpec(&spec);
    if (type) PyModule_AddType(module, type);
    return type;
}

/* hatch_build.py defines SOURCE_CRC. */
static inline PyObject *new_module(PyModuleDef *definition) {
    PyObject *module = PyModule_Create(definition);
    if (module && PyModule_AddIntConstant(module, "SOURCE_CRC", SOURCE_CRC) < 0) Py_CLEAR(module);
    return module;
}
